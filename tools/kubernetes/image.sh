#!/usr/bin/env bash
# Builds this clone's Containerfile without a network. Run `npm ci` first: the image installs from npm's cache.
source "$(dirname "$0")/common.sh"
# buildah's mounts then end with this script.
[ "${1:-}" = --unshared ] || exec unshare --mount "$0" --unshared

clone=$(realpath "$scripts/../..")
work=$cache/build
files=$work/files
buildah=(buildah --root "$work/layers" --runroot "$work/locks" --storage-driver overlay)
rm -rf "$work" "$cache/images"
mkdir -p "$cache/images" "$files"/{etc,root,usr/bin,usr/lib,var/lib}

echo 'Building the image ...'
install -d -m 1777 "$files/tmp"
ln -s usr/bin "$files/bin"
echo 'root:x:0:0:root:/root:/bin/sh' >"$files/etc/passwd"
for program in node sh env cat install rm sleep; do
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
printf '%s\n' 'FROM scratch' 'COPY files /' 'ENV PATH=/usr/bin HOME=/builder' 'CMD ["sleep", "infinity"]' \
  >"$work/Containerfile"
printf '%s\n' offline=true "registry=$(npm config get registry)" >"$work/npmrc"
printf '%s\n' layers locks >"$work/.containerignore"
build=("${buildah[@]}" build --quiet --isolation chroot --pull-never --format docker)
"${build[@]}" --tag localhost/node:test "$work" >/dev/null
"${build[@]}" --tag localhost/streambus:test --build-arg NODE_IMAGE=localhost/node:test --file "$clone/Containerfile" \
  --volume "$(npm config get cache):/builder/.npm:O" --volume "$work/npmrc:/builder/.npmrc:ro" "$clone" >/dev/null
for image in node streambus; do
  "${buildah[@]}" push --quiet "localhost/$image:test" "docker-archive:$cache/images/$image.tar:localhost/$image:test"
done
