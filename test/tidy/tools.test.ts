/**
 * New files in tools/ and bin/ are TypeScript, because the type checker skips the JavaScript there.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { exists, listFiles, readText } from './source-tree.js'

/** The JavaScript files that each folder may have. Names leave this table, and none is added. */
const allowed: Readonly<Record<string, string>> = {
  bin: `
    node-version.js streambus.js`,
  tools: `
    build.mjs bundled-packages.mjs check.mjs cluster.mjs complete-lock.mjs demo.mjs
    generate-codecs.mjs generate-docs.mjs generate-threads.mjs licenses.mjs make-data-vector.mjs mocha-reporter.cjs
    mocha-setup.mjs prepare.mjs run-mocha.mjs short-private-names.mjs stale.mjs start.mjs
    swallowed-options.mjs terminal-picture.mjs test.mjs typecheck.mjs`,
  'tools/docs': `
    http-page.mjs kafka-apis.mjs markdown.mjs protocol-examples.mjs protocol-pages.mjs`,
  'tools/executable': `
    build.mjs bundle.mjs check.mjs licenses.mjs natives.mjs`,
  'tools/executable/embedded': `
    assets.cjs bufferutil.cjs console-files.mjs main.mjs node-module.cjs node-worker-threads.cjs piscina.cjs
    raft-module.mjs worker-files.mjs`,
  'tools/kafka': `
    generate-codecs.mjs`,
  'tools/packages': `
    api-reference.mjs assemble.mjs check-browser-bundle.mjs check-installs.mjs check-types.mjs check.mjs
    declarations.mjs lint-tarball.mjs npm-prepare.mjs pack.mjs package-list.mjs public-members.mjs render-api.mjs
    sample-project.mjs`,
  'tools/packages/samples': `
    broker.mjs client.mjs`,
  'tools/raft': `
    check.mjs generate-twin.mjs run-wasi.mjs`,
  'tools/release': `
    release.mjs sbom.mjs versions.mjs`,
}

describe('tools/ and bin/', () => {
  it('get no new JavaScript file: write it in TypeScript, and run it from build/tools', () => {
    const known = Object.entries(allowed).flatMap(([folder, names]) =>
      names.split(/\s+/).map((name) => `${folder}/${name}`),
    )
    const found = ['tools', 'bin'].flatMap((folder) => listFiles(['.js', '.mjs', '.cjs', '.jsx'], folder))
    expect(found.filter((path) => !known.includes(path))).to.deep.equal([])
  })

  it('are linted, but for the files that .oxlintrc.json names one by one', () => {
    const { ignorePatterns } = JSON.parse(readText('.oxlintrc.json')) as { ignorePatterns: string[] }
    const skipped = ignorePatterns.filter((pattern) => /^(tools|bin)\//.test(pattern))
    expect(skipped.filter((path) => !exists(path))).to.deep.equal([])
  })
})
