/**
 * Which parts of CI a change selects, and that the table of parts fits the tree.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { parts } from '../../../tools/ci/part-table.js'
import { commandsOf } from '../../../tools/ci/run-steps.js'
import { type Change, selectParts } from '../../../tools/ci/select-parts.js'
import { chooseRun } from '../../../tools/runs/choose-run.js'
import { families } from '../../../tools/runs/run-table.js'
import { exists, listFiles, readText, resolveFrom } from '../../tidy/source-tree.js'

const always = ['test', 'check', 'slow']
const ordinary = parts.filter(({ when }) => when !== 'occasional').map(({ name }) => name)

function selected(change: Change): string[] {
  return selectParts(change).flatMap(({ part, isSelected }) => (isSelected ? [part.name] : []))
}

describe('the selection of CI', () => {
  it('has only the parts that always run when nothing, a page or a unit test has changed', () => {
    expect(selected([])).to.deep.equal(always)
    expect(selected(['README.md', 'workers/README.md', 'docs/glossary.md'])).to.deep.equal(always)
    expect(selected(['test/unit/ring/ring.test.ts'])).to.deep.equal(always)
  })

  it('has every ordinary part when product code has changed, or when there is no base', () => {
    for (const path of ['src/broker/a.ts', 'test/support/a.ts']) expect(selected([path]), path).to.deep.equal(ordinary)
    expect(selected('unknown')).to.deep.equal(ordinary)
  })

  it('has all that promises to process once when a coordinator has changed', () => {
    const promising = ['kafka-long', 'flow', 'connect', 'engines', 'sdk-go', 'sdk-java', 'sdk-python', 'sdk-rust']
    expect(selected(['native-free-core/coordinators/transaction/a.ts'])).to.include.members([...ordinary, ...promising])
    expect(selected(['src/client/transactions/a.ts'])).to.include.members(['flow', 'connect', 'engines'])
  })

  it('has every ordinary part when a path is unknown, and names that path', () => {
    expect(selected(['README.md', 'plugins/a.ts'])).to.deep.equal(ordinary)
    expect(selectParts(['plugins/a.ts']).find(({ part }) => part.name === 'kafka')?.reason).to.contain('plugins/a.ts')
  })

  it('has the parts of each changed folder', () => {
    expect(selected(['console/main.tsx'])).to.deep.equal([...always, 'browser'])
    expect(selected(['docs/kafka/migration.md', 'test/cluster/a.ts'])).to.deep.equal([
      ...always,
      'kafka',
      'kafka-long',
      'cluster',
    ])
  })

  it('has an occasional part when its own files have changed', () => {
    expect(selected(['tools/executable/build.mjs'])).to.deep.equal([...always, 'executable'])
    expect(selected(['test/simulation/sets/set-canaries.ts'])).to.include('canaries')
    expect(selected(['package-lock.json'])).to.have.members([...ordinary, 'packages', 'executable'])
  })

  it('has a real Kubernetes when the operator or deploy/ has changed', () => {
    for (const path of ['src/operator/cluster/next-step.ts', 'deploy/helm/values.yaml']) {
      expect(selected([path]), path).to.deep.equal([...always, 'kubernetes'])
    }
    expect(selected(['Containerfile'])).to.deep.equal([...always, 'kubernetes', 'containers'])
    expect(selected(['src/new/a.ts'])).to.deep.equal(ordinary)
  })

  it('has an SDK only when it or the API has changed', () => {
    const sdks = ['sdk-go', 'sdk-java', 'sdk-python', 'sdk-rust', 'sdk-together']
    expect(selected(['sdk/go/client.go', 'sdk/rust/README.md'])).to.deep.equal([...always, 'sdk-go', 'sdk-rust'])
    expect(selected(['sdk/proto/streambus/v1/streambus.proto'])).to.deep.equal([...always, 'one-sdk', ...sdks])
    expect(selected(['src/broker/grpc/status.ts'])).to.have.members([...ordinary, ...sdks])
  })

  it('has everything with --all', () => {
    expect(selected('all')).to.have.length(parts.length)
  })
})

describe('the table of parts', () => {
  const { scripts }: { scripts: Record<string, string> } = JSON.parse(readText('package.json'))
  const entriesOfPart = (part: (typeof parts)[number]): string[] => [
    ...(part.suites ?? []).flatMap((suite) => listFiles(['.test.ts'], suite)),
    ...commandsOf([part]).flatMap(entriesOf),
  ]

  /** Returns the test sources that a command starts from. */
  function entriesOf(command: string): string[] {
    const [, script, args = ''] = /^npm run (\S+)(?: -- (.*))?/.exec(command) ?? []
    if (script === undefined) return []
    expect(scripts, command).to.have.property(script)
    if (script in families) {
      const choice = chooseRun(script, args.split(' '))
      if (choice.kind !== 'run') throw new Error(choice.text)
      return [choice.program.replace(/js$/, 'ts')]
    }
    const program = /build\/(test\/\S+)\.js/.exec(scripts[script])?.[1]
    if (program !== undefined) return [`${program}.ts`]
    const folder = script.replace(':', '/')
    return script.startsWith('test:') && exists(folder) ? listFiles(['.test.ts'], folder) : []
  }

  /** Follows relative imports. Subpath imports lead into the product, which affects every ordinary part. */
  function importedFrom(entries: readonly string[]): string[] {
    const reached = new Set(entries)
    for (const path of reached) {
      for (const [, target] of readText(path).matchAll(/^(?:import|export|\})[^'\n]* from '(\.[^']+)\.js'/gm)) {
        const source = resolveFrom(path, `${target}.ts`)
        if (exists(source)) reached.add(source)
      }
    }
    return [...reached]
  }

  it('has a short form of every long run', () => {
    const started = parts.flatMap(entriesOfPart)
    for (const { program } of Object.values(families).flatMap(({ runs }) => Object.values(runs))) {
      expect(started).to.include(program.replace(/js$/, 'ts'))
    }
  })

  it('runs every file of tests, and its long tests too', () => {
    const commands = parts.flatMap(({ steps }) => Object.values(steps).flat())
    const started = new Set(parts.flatMap(entriesOfPart))
    const files = listFiles(['.test.ts'], 'test').filter(
      (path) => !/^test\/(unit|scenario|concurrency|tidy)\//.test(path),
    )
    expect(files.filter((path) => !started.has(path))).to.deep.equal([])
    for (const path of files.filter((one) => readText(one).includes(' (long)'))) {
      expect(commands, path).to.include(`npm run test:${path.split('/')[1]} -- --fgrep "(long)"`)
    }
  })

  it('lints Go and Java outside the SDKs when one of their files has changed', () => {
    const files = listFiles(['.go', '.java']).filter((path) => !path.startsWith('sdk/'))
    expect(files).to.have.length.above(10)
    expect(files.filter((path) => !selected([path]).includes('lint-go-java'))).to.deep.equal([])
  })

  /** The ordinary parts exercise these, so a change to them need not start hours of occasional ones. */
  const isCommon = (path: string): boolean => /^(test\/(support|tidy|vectors)|bench\/support)\//.test(path)

  for (const part of parts.filter(({ when }) => when !== 'always')) {
    it(`selects ${part.name} for every file that its tests import`, () => {
      const imported = importedFrom(entriesOfPart(part)).filter((path) => part.when === 'ordinary' || !isCommon(path))
      expect(imported.filter((path) => !selected([path]).includes(part.name))).to.deep.equal([])
    })
  }
})
