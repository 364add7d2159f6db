/**
 * The bill of materials of each package (CycloneDX, by `npm sbom`): what an installation brings, and what is in the
 * bundles. Nothing in it tells of the machine it was made on, and the same release has the same text.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { bundledPackages, pagePackages } from '../bundled-packages.mjs'
import { root } from '../prepare.mjs'

/** @returns {{ name: string, text: string }[]} for a release of that date (YYYY-MM-DD) */
export function billsOfMaterials(version, date) {
  const sbom = readSbom()
  const refOf = (name) => sbom.components.find((component) => component.name === name)['bom-ref']
  const { dependencies, optionalDependencies } = readManifest('package.json')
  const { fflate, tinyqueue } = readManifest('tools/bundler/package.json').dependencies
  const direct = sbom.dependencies
    .find(({ ref }) => ref === sbom.metadata.component['bom-ref'])
    .dependsOn.filter((ref) => isNamed(ref, { ...dependencies, ...optionalDependencies }))
  const bundled = [...new Set([...bundledPackages, ...pagePackages])].map(refOf)
  const ofBroker = withAllBelow(sbom, direct)
  const ofClient = [`ws@${dependencies.ws}`, `fflate@${fflate}`, `tinyqueue@${tinyqueue}`]
  return [
    {
      name: `streambus-${version}.cdx.json`,
      text: finished(
        sbom,
        'streambus',
        version,
        date,
        [...direct, ...bundled],
        [
          ...componentsOf(sbom, ofBroker).map((one) => (isMarkedDevelopment(one) ? required(one) : one)),
          ...componentsOf(sbom, bundled).map(required),
          ...goComponents(),
          ...rustComponents(),
        ],
      ),
    },
    {
      name: `streambus-client-${version}.cdx.json`,
      text: finished(sbom, 'streambus-client', version, date, ofClient, componentsOf(sbom, ofClient).map(required)),
    },
  ]
}

function readManifest(path) {
  return JSON.parse(readFileSync(join(root, path), 'utf8'))
}

/** `ref`: NAME@VERSION; an alias has the name that it stands for. */
function isNamed(ref, versions) {
  const [, name, version] = /^(.+)@([^@]+)$/.exec(ref)
  return versions[name] === version || Object.values(versions).includes(`npm:${ref}`)
}

/** `npm sbom --omit dev` leaves out packages that a development tool needs as well, so all are read and walked. */
function withAllBelow({ dependencies }, refs) {
  const below = new Map(dependencies.map(({ ref, dependsOn = [] }) => [ref, dependsOn]))
  const found = new Set(refs)
  for (const ref of found) for (const one of below.get(ref) ?? []) found.add(one)
  return [...found]
}

/** So is a package that our development tools need too. */
function isMarkedDevelopment({ properties = [] }) {
  return properties.some(({ name }) => name === 'cdx:npm:package:development')
}

function componentsOf({ components }, refs) {
  return components.filter((component) => refs.includes(component['bom-ref']))
}

function readSbom() {
  const options = { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 26 }
  const { status, stdout, stderr } = spawnSync(
    'npm',
    ['sbom', '--sbom-format', 'cyclonedx', '--package-lock-only'],
    options,
  )
  if (status !== 0) throw new Error(`npm sbom failed:\n${stderr}`)
  return JSON.parse(stdout)
}

function required(component) {
  const { properties: _, ...rest } = component
  return { ...rest, scope: 'required' }
}

/** What raft.wasm is made from, as tools/raft/go/go.mod says. A twin of our own stands in for some of it. */
function goComponents() {
  const text = readFileSync(join(root, 'tools/raft/go/go.mod'), 'utf8')
  const twins = new Set([...text.matchAll(/^replace (\S+) => \.\.\/twin$/gm)].map(([, name]) => name))
  const modules = [...text.matchAll(/^\s+([\w./-]+) (v[\w.+-]+)/gm)].filter(([, name]) => !twins.has(name))
  const toolchain = /^toolchain go(\S+)/m.exec(text)[1]
  return [...modules, ['', 'std', toolchain]].map(([, name, version]) => ({
    'bom-ref': `${name}@${version}`,
    type: 'library',
    name,
    version,
    scope: 'required',
    purl: `pkg:golang/${name}@${version}`,
  }))
}

/** What the decoders of lz4 and snappy blocks are made from. */
function rustComponents() {
  const text = readFileSync(join(root, 'tools/block-codecs/Cargo.lock'), 'utf8')
  return [...text.matchAll(/^name = "(.+)"\nversion = "(.+)"\nsource/gm)].map(([, name, version]) => ({
    'bom-ref': `${name}@${version}`,
    type: 'library',
    name,
    version,
    scope: 'required',
    purl: `pkg:cargo/${name}@${version}`,
  }))
}

function finished(sbom, name, version, date, direct, components) {
  const bomRef = `${name}@${version}`
  const names = new Set(components.map((component) => component['bom-ref']))
  const ofComponents = sbom.dependencies.filter(({ ref }) => names.has(ref))
  const document = {
    ...sbom,
    metadata: {
      ...sbom.metadata,
      timestamp: `${date}T00:00:00.000Z`,
      component: { ...sbom.metadata.component, 'bom-ref': bomRef, name, version, purl: `pkg:npm/${bomRef}` },
    },
    components,
    dependencies: [
      { ref: bomRef, dependsOn: direct },
      ...ofComponents.map(({ ref, dependsOn = [] }) => ({ ref, dependsOn: dependsOn.filter((one) => names.has(one)) })),
    ],
  }
  document.serialNumber = `urn:uuid:${uuidOf(JSON.stringify({ ...document, serialNumber: '' }))}`
  return `${JSON.stringify(document, null, 2)}\n`
}

/** A version 8 UUID from what is hashed. */
function uuidOf(text) {
  const hex = createHash('sha256').update(text).digest('hex')
  return [hex.slice(0, 8), hex.slice(8, 12), `8${hex.slice(13, 16)}`, `8${hex.slice(17, 20)}`, hex.slice(20, 32)].join(
    '-',
  )
}
