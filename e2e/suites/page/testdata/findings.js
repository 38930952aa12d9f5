// findings returns the serious and critical violations that axe-core finds, and a few that it has no rule for.
async function findings() {
  // Preloading would add inline styles, which the Content Security Policy forbids.
  const { violations } = await axe.run({ preload: false, resultTypes: ["violations"], rules: { "target-size": { enabled: true } } });
  const found = violations.flatMap(({ id, nodes }) =>
    nodes.filter(({ impact }) => impact === "serious" || impact === "critical").map((node) => `${id}: ${node.target}: ${node.failureSummary}`),
  );
  // axe-core asks for 24 pixels, which suits a mouse.
  for (const control of innerWidth < 600 ? document.querySelectorAll("button, summary, select, input") : []) {
    const { width, height } = control.getBoundingClientRect();
    if (control.checkVisibility() && Math.round(Math.min(width, height)) < 44) found.push(`too small for a finger: ${control.outerHTML}`);
  }
  for (const cell of document.querySelectorAll("#evidence > *")) {
    if (cell.getBoundingClientRect().right > cell.closest(".card").getBoundingClientRect().right) found.push(`outside its card: ${cell.innerText}`);
  }
  const { scrollWidth, clientWidth } = document.documentElement;
  if (scrollWidth > clientWidth) found.push(`${scrollWidth - clientWidth} pixels wider than the window`);
  for (const line of document.body.innerText.match(/^.*\d-\d\dT\d\d:\d\d.*$/gm) ?? []) found.push(`timestamp: ${line}`);
  return found.join("\n");
}
