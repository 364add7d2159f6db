#!/usr/bin/env bash
# Builds this clone's Containerfile without a network. Run `npm ci` first: the image installs from npm's cache.
# With --with-previous it also builds the release before this one, to upgrade from.
source "$(dirname "$0")/common.sh"
scripts=$(dirname "$(realpath "$0")")
# buildah's mounts then end with this script.
[ "${1:-}" = --unshared ] || exec unshare --mount "$0" --unshared "$@"

clone=$(realpath "$scripts/../..")
work=$cache/build
files=$work/files
buildah=(buildah --root "$work/layers" --runroot "$work/locks" --storage-driver overlay)
rm -rf "$work" "$cache"/images/{node,streambus,release}.tar
mkdir -p "$cache/images" "$files"/{etc,root,usr/bin,usr/lib,var/lib}

echo 'Building the image ...'
install -d -m 1777 "$files/tmp"
ln -s usr/bin "$files/bin"
echo 'root:x:0:0:root:/root:/bin/sh' >"$files/etc/passwd"
for program in node sh env cat install ln rm sleep; do
  cp --dereference "$(type -P $program)" "$files/usr/bin/"
  ldd "$(type -P $program)" | awk '{ for (i = 1; i <= NF; i++) if ($i ~ /^\//) print $i }'
done >"$work/libraries"
# Native addons ask for these.
ls /lib/*-linux-gnu/{libdl.so.2,libpthread.so.0,librt.so.1} >>"$work/libraries"
sort -u "$work/libraries" | xargs cp --dereference --parents --target-directory "$files"
npm_cli=$(realpath "$(type -P npm)")
cp --recursive "${npm_cli%/bin/*}" "$files/usr/lib/npm"
ln -s /usr/lib/npm/bin/npm-cli.js "$files/usr/bin/npm"

# The base is also each pod's sandbox, which only has to keep running.
# It has no cache for the loader, which then looks only in the system's own folders.
library_path=$(xargs dirname <"$work/libraries" | sort -u | paste -sd:)
printf '%s\n' 'FROM scratch' 'COPY files /' "ENV PATH=/usr/bin HOME=/builder LD_LIBRARY_PATH=$library_path" \
  'CMD ["sleep", "infinity"]' >"$work/Containerfile"
printf '%s\n' offline=true "registry=$(npm config get registry)" >"$work/npmrc"
printf '%s\n' layers locks >"$work/.containerignore"
build=("${buildah[@]}" build --quiet --isolation chroot --pull-never --format docker)
"${build[@]}" --tag localhost/node:test "$work" >/dev/null
save() { "${buildah[@]}" push --quiet "localhost/$1" "docker-archive:$2:${3:-localhost/$1}"; }
build_broker() {
  "${build[@]}" --tag "localhost/$1" --build-arg NODE_IMAGE=localhost/node:test --file "$2/Containerfile" \
    --volume "$(npm config get cache):/builder/.npm:O" --volume "$work/npmrc:/builder/.npmrc:ro" "$2" >/dev/null
}
build_broker streambus:test "$clone"
for image in node streambus; do save $image:test "$cache/images/$image.tar"; done
# This is the name that deploy/operator.yaml asks for.
save streambus:test "$cache/images/release.tar" "streambus:$(cd "$clone" && node -p 'require("./package.json").version')"

[ "${2:-}" = --with-previous ] || exit 0
# A release ends with the commit before the version changes.
bump=$(git -C "$clone" log -1 --format=%H -G'^  "version":' -- package.json)
previous=$(git -C "$clone" rev-parse --quiet --verify "$bump^") ||
  { echo 'This clone lacks the previous release. Run: git fetch --unshallow' >&2; exit 2; }
[ ! -e "$cache/images/previous-$previous.tar" ] || exit 0
echo 'Building the image of the previous release ...'
rm -f "$cache"/images/previous-*.tar
git -C "$clone" archive --prefix previous/ "$previous" | tar --extract --directory "$work"
# This fills npm's cache with the versions of that release.
(cd "$work/previous" && npm ci --silent --ignore-scripts --omit=dev)
build_broker streambus:previous "$work/previous"
save streambus:previous "$work/previous.tar"
mv "$work/previous.tar" "$cache/images/previous-$previous.tar"
