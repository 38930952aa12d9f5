#!/usr/bin/env bash
# Builds an app with its libraries, and links FOLDER/NAME to a script that runs it. Each state of the
# sources is built once, in a folder of its own, so that no clone replaces files under a running app.
#
#   build.sh spring|fastapi|express|dramatiq FOLDER
set -euo pipefail
export LC_ALL=C
name=$1 folder=$2
cd "$(dirname "$0")/$name"
out=$folder/$name-$(cat ../build.sh ./*.* | sha256sum | cut -c 1-12)

need() { command -v "$1" >/dev/null || { echo "The app $name needs $1: install the package $2" >&2; exit 1; }; }

spring() {
	need javac openjdk-17-jdk-headless
	need mvn maven
	mvn -q -B org.apache.maven.plugins:maven-dependency-plugin:2.8:copy-dependencies -DincludeScope=runtime -DoutputDirectory=lib
	javac -cp 'lib/*' -d . App.java
	jar -cf lib/app.jar shop application.properties
	# An archive of the loaded classes shortens each pod's start.
	POD_IP=127.0.0.1 java -XX:ArchiveClassesAtExit=classes.jsa -XX:TieredStopAtLevel=1 -Dspring.context.exit=onRefresh -cp "$out/lib/*" shop.App >archive.log
	run=(java "-XX:SharedArchiveFile=$out/classes.jsa" -XX:+UseSerialGC -Xmx128m -cp "$out/lib/*" shop.App)
}

python_app() {
	need pip3 python3-pip
	python3 -m pip install --quiet --disable-pip-version-check --no-deps --only-binary=:all: --target . -r requirements.txt
	run=("$(python3 -c 'import sys; print(sys.executable)')" "$out/app.py")
}

fastapi() { python_app; }

dramatiq() {
	need redis-server redis-server
	python_app
}

express() {
	need npm npm
	npm ci --loglevel=error --ignore-scripts --no-audit --no-fund
	run=(node "$out/app.js")
}

if [ ! -x "$out/run" ]; then
	echo "building the app $name"
	rm -rf "$out" && mkdir -p "$out" && cp ./*.* "$out" && cd "$out"
	"$name"
	printf '#!/usr/bin/env bash\nexec %s\n' "${run[*]@Q}" >run
	chmod +x run
fi
ln -sfn "$out/run" "$folder/$name"
