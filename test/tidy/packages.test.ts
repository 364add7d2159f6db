/**
 * package.json, its lock, the client's package and the pages agree: exact versions, other platforms' packages, one
 * range of Node.js versions, links and commands that exist.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { exists, listFiles, readText, root } from './source-tree.js'

interface Manifest {
  readonly version: string
  readonly license: string
  readonly engines: { readonly node: string }
  readonly scripts: Readonly<Record<string, string>>
  readonly dependencies: Readonly<Record<string, string>>
  readonly optionalDependencies: Readonly<Record<string, string>>
  readonly devDependencies: Readonly<Record<string, string>>
}

interface NodeVersion {
  readonly suitableVersions: string
  isSuitable(version: string): boolean
}

interface LockTool {
  completeLock(lock: unknown): string[]
}

const manifest = JSON.parse(readText('package.json')) as Manifest
const bundler = JSON.parse(readText('tools/bundler/package.json')) as Pick<Manifest, 'dependencies'>
/** Every package that the tree names, with its version. */
const all: Readonly<Record<string, string>> = {
  ...manifest.dependencies,
  ...manifest.optionalDependencies,
  ...manifest.devDependencies,
  ...bundler.dependencies,
}

describe('package.json', () => {
  it('names exact versions only', () => {
    const loose = Object.entries(all).filter(([, version]) => !/^(npm:@?[^@]+@)?\d+\.\d+\.\d+[\w.-]*$/.test(version))
    expect(loose).to.deep.equal([])
  })

  it('names only packages that the engine imports', () => {
    const engine = listFiles(['.ts']).filter((path) => /^(src|workers|native-free-core)\//.test(path))
    const text = engine.map(readText).join('\n')
    const names = Object.keys({ ...manifest.dependencies, ...manifest.optionalDependencies })
    const unused = names.filter((name) => !new RegExp(`['"]${name}(/|['"])`).test(text))
    expect(unused).to.deep.equal([])
  })

  it('names nothing for development alone that building dist/ needs: npm start does not install it', () => {
    const bundled = listFiles(['.ts']).filter((path) => /^(src|workers|native-free-core)\//.test(path))
    const needed = bundled.flatMap((path) =>
      [...readText(path).matchAll(/^(?:import (?!type )|export )[^'"]*from ['"]((?:@[^/'"]+\/)?[^/'".]+)/gm)]
        .map(([, name]) => name!)
        .filter((name) => name in manifest.devDependencies)
        .map((name) => `${path} imports ${name}`),
    )
    expect(needed).to.deep.equal([])
  })

  it("has in the bundler's manifest all that is bundled: the image's build installs nothing else", async () => {
    const { bundledPackages } = (await import(`${root}/tools/bundled-packages.mjs`)) as { bundledPackages: string[] }
    for (const name of bundledPackages.filter((one) => one in manifest.dependencies)) {
      expect(bundler.dependencies[name], name).to.equal(manifest.dependencies[name])
    }
  })

  it('names the Node.js versions that the commands accept', async () => {
    const tool = (await import(`${root}/bin/node-version.js`)) as NodeVersion
    expect(tool.suitableVersions).to.equal(manifest.engines.node)
    const accepted = ['v26.0.0', 'v26.15.1', 'v27.1.0', 'v100.0.0']
    const refused = ['v8.17.0', 'v20.20.2', 'v22.12.0', 'v24.21.0', 'v25.9.0']
    expect(accepted.filter((version) => !tool.isSuitable(version))).to.deep.equal([])
    expect(refused.filter((version) => tool.isSuitable(version))).to.deep.equal([])
  })

  it('has a lock that holds the packages of every platform', async () => {
    const tool = (await import(`${root}/tools/complete-lock.mjs`)) as LockTool
    expect(tool.completeLock(JSON.parse(readText('package-lock.json')))).to.deep.equal([])
  })

  it('has a lock with the checksum of every package', () => {
    const { packages } = JSON.parse(readText('package-lock.json')) as {
      readonly packages: Readonly<Record<string, { readonly integrity?: string; readonly link?: boolean }>>
    }
    const installed = Object.entries(packages).filter(([name, { link }]) => name.startsWith('node_modules/') && !link)
    expect(installed.filter(([, { integrity }]) => integrity === undefined)).to.deep.equal([])
  })

  it('denies the install script of every package that has one', () => {
    const { packages } = JSON.parse(readText('package-lock.json'))
    const names = Object.keys(packages)
      .filter((path) => path !== '' && packages[path].hasInstallScript)
      .map((path) => path.replace(/^.*node_modules\//, ''))
    const { allowScripts } = JSON.parse(readText('package.json'))
    expect(allowScripts).to.deep.equal(Object.fromEntries(names.map((name) => [name, false])))
  })

  it("has scripts that Windows's cmd.exe can run: it has no exec, and goes on after an &", () => {
    const needExec = Object.values(manifest.scripts).filter((script) => /\bexec\b/.test(script.split('&').at(-1)!))
    expect(needExec).to.deep.equal([])
  })

  it('names only tools that exist in its scripts', () => {
    const named = Object.values(manifest.scripts).flatMap((script) => script.match(/\b[\w/-]+\.(mjs|cjs|js)\b/g) ?? [])
    expect(named.filter((path) => !/^(build|dist)\//.test(path) && !exists(path))).to.deep.equal([])
  })
})
describe('packages/streambus-client', () => {
  interface ClientManifest {
    readonly version: string
    readonly license: string
    readonly engines: { readonly node: string }
    readonly peerDependencies: Readonly<Record<string, string>>
    readonly peerDependenciesMeta: Readonly<Record<string, { readonly optional?: boolean }>>
  }
  const client = JSON.parse(readText('packages/streambus-client/package.json')) as ClientManifest

  it('has the version, the licence and the Node.js versions of streambus', () => {
    const { version, license, engines } = client
    const { version: ours, license: ourLicense, engines: ourEngines } = manifest
    expect({ version, license, engines }).to.deep.equal({ version: ours, license: ourLicense, engines: ourEngines })
  })

  it('depends on no package, because it contains ws', () => {
    expect(client).not.to.have.property('dependencies')
  })

  it('may use optional packages whose tested version is in their range', () => {
    const outside = Object.entries(client.peerDependencies).filter(
      ([name, range]) => !range.split(' || ').includes(`${all[name]?.split('.')[0]}.x`),
    )
    expect(outside).to.deep.equal([])
    const needed = Object.keys(client.peerDependencies).filter((name) => !client.peerDependenciesMeta[name]?.optional)
    expect(needed).to.deep.equal([])
  })
})

describe('pages', () => {
  const pages = listFiles(['.md'])

  it('name only npm scripts that exist', () => {
    const unknown = pages.flatMap((page) =>
      [...readText(page).matchAll(/\bnpm run (?:-s )?([\w:-]+)/g)]
        .map(([, script]) => script!)
        .filter((script) => !(script in manifest.scripts))
        .map((script) => `${page}: npm run ${script}`),
    )
    expect(unknown).to.deep.equal([])
  })
})
