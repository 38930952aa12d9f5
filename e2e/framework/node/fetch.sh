#!/usr/bin/env bash
# Unpacks the packages of the real node into a folder. It installs nothing on the machine, and does
# nothing if this version of the script has filled the folder before.
#
#   fetch.sh FOLDER
set -euo pipefail
folder=$(realpath -m "${1:?usage: fetch.sh FOLDER}")

# conda-forge has no containerd, so the container runtime comes from the machine's distribution.
debian=(containerd runc containernetworking-plugins iptables ipset busybox-static)
# The kubelet may be at most three minor versions older than the sandbox's API server.
conda=(kubernetes-node=1.34.3 kubernetes-helm=4.2.0 coredns=1.8.4)

version=$(sha256sum <"$0")
if [ "$(cat "$folder/version" 2>/dev/null)" = "$version" ]; then exit 0; fi

for program in apt-get dpkg-deb micromamba; do
	command -v $program >/dev/null || { echo "The real node's packages come from Debian and conda-forge, which needs $program." >&2; exit 1; }
done
echo "fetching the packages of the real node"
mkdir -p "$(dirname "$folder")"
work=$(mktemp -d "$folder.XXXXXX")
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/{lists/partial,cache,debs,root}
cd "$work/debs"

# With lists of its own, apt leaves the machine's alone. The simulated installation adds the
# libraries that the machine lacks.
apt=(apt-get -qq -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache" -o "APT::Sandbox::User=$(id -un)")
"${apt[@]}" update
"${apt[@]}" install --simulate --reinstall --no-install-recommends "${debian[@]}" |
	awk '$1 == "Inst" { print $2 }' | xargs "${apt[@]}" download
for deb in *.deb; do dpkg-deb --extract "$deb" "$work/root"; done
# An installation would have made these links.
for name in iptables iptables-save iptables-restore; do ln -s xtables-nft-multi "$work/root/usr/sbin/$name"; done
[ -e "$work/root/usr/bin/busybox" ] || mv "$work/root/bin/busybox" "$work/root/usr/bin"

MAMBA_REGISTER_ENVS=false micromamba create --quiet --yes --no-deps --root-prefix "$work/mamba" --prefix "$work/conda" \
	--override-channels --channel conda-forge "${conda[@]}"
cp "$work"/conda/bin/{kubelet,helm,coredns} "$work/root/usr/bin"

echo "$version" >"$work/root/version"
rm -rf "$folder"
mv "$work/root" "$folder"
