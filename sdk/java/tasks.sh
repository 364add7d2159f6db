#!/usr/bin/env bash
# The tasks of the Java SDK; see test/sdk/README.md. It needs JDK 25 and Maven 3.10, and the tests need openssl.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

maven() { mvn --batch-mode --no-transfer-progress "$@"; }
sdk() { maven --file "$here/pom.xml" "$@"; }

package() {
  sdk --quiet -Dmaven.test.skip package source:jar-no-fork javadoc:jar
  local name
  name=streambus-$(sed -n 's/^version=//p' "$here/target/maven-archiver/pom.properties")
  mkdir -p "$1"
  cp "$here/target/$name"{,-sources,-javadoc}.jar "$1"
  cp "$here/pom.xml" "$1/$name.pom"
}

# Prints the README's code blocks of one language whose number n, from 1, meets a condition.
blocks() {
  awk -v fence="\`\`\`$1" '/^```/ { inside = $0 == fence; n += inside; next } inside && '"$2" "$here/README.md"
}

# Builds all of the README's code in a new project, and runs the first program until it prints its record.
run_readme() {
  local sources=$1/src/main/java line
  mkdir -p "$sources"
  blocks xml 1 | sed '/<dependencies>/r /dev/stdin' "$here/src/test/readme/pom.xml" >"$1/pom.xml"
  blocks java 'n == 1' | sed "s|localhost:10400|$STREAMBUS_TEST_SERVER|" >"$sources/Hello.java"
  {
    echo 'import io.streambus.*; import java.nio.file.*; import java.time.*; import java.util.function.*;'
    echo 'class Snippets { void all(StreamBus client, Supplier<String> vault, Function<Object, byte[]> serializer,'
    echo 'Function<byte[], Object> deserializer, Object order) {'
    blocks java 'n > 1'
    echo '}}'
  } >"$sources/Snippets.java"
  maven --quiet --file "$1/pom.xml" compile dependency:build-classpath -Dmdep.outputFile=classpath
  if grep -Eo 'kafka-clients|opentelemetry-(sdk|exporter)|junit|slf4j' "$1/classpath"; then
    echo 'These dependencies of the tests reach users; give them the scope test.' >&2
    exit 1
  fi
  mkfifo "$1/output"
  java -cp "$1/target/classes:$(<"$1/classpath")" Hello >"$1/output" &
  read -r -t 120 line <"$1/output" || true
  kill $!
  wait $! || true
  echo "The first program printed: $line"
  [[ $line == *' tea' ]]
}

readme() {
  : "${STREAMBUS_TEST_SERVER:?set it to the gRPC address of a broker}"
  scratch=$(mktemp -d)
  trap 'rm -rf "$scratch"' EXIT
  (cd "$here/../.." && blocks sh 'n == 1' | bash -e)
  run_readme "$scratch/from-checkout"
  package "$scratch/package"
  (cd "$scratch/package" && blocks sh 'n == 2' | bash -e)
  run_readme "$scratch/from-package"
}

# Runs the example for schemas as a project of its own, so that its serializer stays out of the SDK's.
schemas() {
  : "${STREAMBUS_TEST_SERVER:?set it to the gRPC address of a broker}"
  : "${STREAMBUS_TEST_REGISTRY:?set it to the URL of the schema registry}"
  local example=$here/examples/schemas
  sdk --quiet compile dependency:build-classpath -DincludeScope=runtime -Dmdep.outputFile=target/runtime-classpath >&2
  maven --quiet --file "$example/pom.xml" dependency:build-classpath -Dmdep.outputFile="$here/target/schemas-classpath" >&2
  java -cp "$here/target/classes:$(<"$here/target/runtime-classpath"):$(<"$here/target/schemas-classpath")" \
    "$example/Schemas.java" "$STREAMBUS_TEST_SERVER" "$STREAMBUS_TEST_REGISTRY"
}

case ${1:-} in
  generate) sdk --quiet generate-sources ;;
  format) sdk --quiet spotless:apply ;;
  check) sdk -Plint spotless:check test-compile ;;
  test) sdk test ;;
  package) package "${2:?name a folder}" ;;
  readme) readme ;;
  schemas) schemas ;;
  build) sdk --quiet test-compile dependency:build-classpath -Dmdep.outputFile=target/classpath ;;
  driver)
    # Only benchmarks run long enough to gain from the optimizing compiler.
    if [[ ${2:-} == bench* ]]; then tier=4; else tier=1; fi
    classes=$here/target/classes:$here/target/test-classes:$(<"$here/target/classpath")
    exec java -XX:TieredStopAtLevel=$tier -cp "$classes" io.streambus.driver.Driver "${@:2}"
    ;;
  *)
    echo 'Usage: tasks.sh generate | format | check | test | package FOLDER | readme | schemas | build | driver ...' >&2
    exit 2
    ;;
esac
