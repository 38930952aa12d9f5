// Package judge turns counters into verdicts. It is pure: equal input gives equal
// output, so a verdict can be checked and repeated from the same samples.
//
//   - Counter and Count turn samples into events in windows. They use no rates, which are
//     extrapolated, are no whole numbers and lose the first increments of a new series.
//   - Limit asks whether a share of bad events exceeds a fixed number.
//   - Comparison asks whether the new version, the canary, is worse than the stable one at
//     the same moments. A Calibration tells it beforehand how much pods of one version differ.
//   - Inquiry.AddAlone compares a canary that has all traffic with what the stable version did
//     before.
//   - HigherLevel compares what is measured and not counted, such as memory, pod by pod.
//   - Consistent asks whether the canary gets the share of requests that it should.
//
// # Evidence
//
// The first two questions are asked again after each scrape, for as long as a release
// lasts. A test that is made for one look would in the end fail every version. So the
// evidence is a likelihood ratio: how much better an alternative, such as "twice as bad as
// allowed", explains the events than "just as bad as allowed" does. While the version is no
// worse than that, the ratio cannot be expected to grow, and ever reaches 1/alpha with a
// probability of at most alpha, however often and whenever it is looked at (Ville's
// inequality). That is the rule for a failure.
//
// The same holds for a mean of such ratios. It is taken over several alternatives, over
// the windows in which a fault may have begun (so that good data before it do not hide
// it), and over several questions about the same events, such as how many requests took
// longer than each of some durations.
//
// A Limit counts the events of one version. A Comparison looks at which part of all bad
// events of a window the canary has, and which part of all events. So it makes no
// difference how bad the stable version is, nor that this changes all the time.
//
// A pass is no lack of failure but a proof of its own, with the hypotheses exchanged: the
// version is not as bad as a margin, or else this is a chance of at most beta. How many
// requests that takes follows from the margin: about 110 without a bad one for a limit of
// 1 %, 560 for one of 0.1 %.
//
// # What is guaranteed
//
// For events that are independent, given the version, over all looks and however long the
// release lasts: a version that is no worse than allowed fails with a probability of at
// most alpha, and one that is as bad as the margin of a step passes that step with one of
// at most beta.
//
// A step may continue the proof of earlier ones. Beta then holds for a fault that was there
// from the beginning. One that begins with the step is only refuted at even odds.
//
// # What is not
//
// Real events come in groups, as retries do, and pods of one version differ by their node
// or their cache. A Calibration measures both on the stable pods before a release, and what
// did not happen then is not known.
//
// Evidence is divided by the size of the groups. That keeps the guarantee as long as they
// do not become larger.
//
// For pods that differ there is no guarantee: of a single canary pod nobody can say whether
// it is the pod that is bad or the version. The margin is widened to what one more pod
// exceeds with a probability of alpha, if shares are spread as they usually are. With three
// stable pods that is a wide margin. With fewer nothing is known, and the odds required are
// squared.
//
// Trouble that hits single pods now and then, such as a slow node, is handled by an appeal.
// When the canary fails and its worst pods are only mildly worse, its other pods have to
// confirm the failure. An appeal never adds a failure, so the bound alpha holds. A pass leaves
// out pods that are clearly worse than the others, so the bound beta is about the others.
//
// If stable pods have short bursts of bad events, similar bursts of single canary pods count neither
// for a failure nor against a pass. Both bounds are then about the time between the bursts.
//
// The past is no control: the time of day or an outage may explain a difference. A canary that is
// alone fails if a cumulative sum shows that it exceeds a much wider margin, and if that lasts. A
// version that does as the stable one did almost never fails this by chance, so it has no part
// of alpha.
//
// Some rules are no statistics. A failure needs MinBad bad events, and more than one
// window (unless the limit is zero). A pass needs MinTotal events, and
// windows in which the stable version has an outage do not count for it.
//
// # Sources
//
//   - Ville, Étude critique de la notion de collectif (1939): the inequality.
//   - Robbins and Siegmund, Boundary crossing probabilities for the Wiener process and
//     sample sums (1970): mixtures of alternatives.
//   - Page, Continuous inspection schemes (1954): cumulative sums.
//   - Shiryaev, On optimum methods in quickest detection problems (1963), and Shin, Ramdas
//     and Rinaldo, E-detectors (2024): faults that begin at any time.
//   - Lindon and Malek, Anytime-valid inference for multinomial count data (2022), and
//     Lindon, Sanden and Shirikian, Rapid regression detection in software deployments
//     through sequential testing (2022): the comparison of counts whose rates change.
//   - Vovk and Wang, E-values: calibration, combination and applications (2021): the mean
//     over questions that depend on each other.
//   - McCullagh and Nelder, Generalized linear models (1989), chapter 4.5: dispersion.
package judge
