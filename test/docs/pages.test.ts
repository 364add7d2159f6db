/**
 * Every command, program and configuration that a page prints is run as printed, each page against a broker of its own.
 * Runs on: the test process; brokers, shells and programs as processes of their own.
 */
import { expect } from 'chai'
import { parse } from 'yaml'
import { type Block, blocksOf, consoleStepsOf, isAsPrinted } from './page-blocks.js'
import { type Outcome, PageRoom } from './page-room.js'
import { listFiles, readText } from '../tidy/source-tree.js'

/** What may stand behind a fence, and what is done with it. */
const languages = ['sh', 'console', 'js', 'ts', 'json', 'yaml', 'html', 'text', 'python'] as const
type Language = (typeof languages)[number]
const needsBroker: readonly string[] = ['sh', 'console', 'js', 'ts'] satisfies Language[]

/** Decision records describe their time; they don't change when commands do. test/sdk runs the SDKs' pages. */
const pages = listFiles(['.md']).filter((path) => !/^(docs\/internals\/decisions|test\/vectors|sdk\/\w+)\//.test(path))

/** What a newcomer follows one after the other, in this order, on one broker: a page may not trip over another. */
const firstHour = [
  'README.md',
  'docs/getting-started.md',
  'docs/using/client.md',
  'docs/using/browser.md',
  'packages/streambus-client/README.md',
]
/** These pages need a broker with logins, and an admin's token. */
const needsLogins = /operating\/(acls|audit|quotas|users)/
const addAdmin = `streambus token create --name admin --roles admin --add-to tokens.yaml > admin.token
export STREAMBUS_TOKEN=$(cat admin.token)`
const journeys = [firstHour, ...pages.filter((page) => !firstHour.includes(page)).map((page) => [page])]

function isRun({ directive, language }: Block): boolean {
  return !directive.startsWith('not') && language !== 'text' && language !== 'html'
}

function expectExit(outcome: Outcome, block: Block): void {
  const wanted = Number(/^exit (\d+)$/.exec(block.directive)?.[1] ?? 0)
  expect(outcome.exitCode, `${block.page}:${block.line}\n${outcome.stdout}${outcome.stderr}`).to.equal(wanted)
}

/** The backup commands print these when they take more than a few seconds. */
const progressLines = /^(restoring into a scratch folder:|comparing:|verifying point \d+:|\S+ \w*B to upload,) .*\n/gm

async function runConsole(room: PageRoom, block: Block): Promise<void> {
  for (const { command, output } of consoleStepsOf(block.text)) {
    const { stdout, stderr } = await room.run(`{ ${command}\n} 2>&1 || true\n`)
    const printed = `${stdout}${stderr}`.replace(progressLines, '').replace(/\n$/, '').split('\n')
    const lines = printed.length === 1 && printed[0] === '' ? [] : printed
    const wanted = output.join('\n')
    expect(isAsPrinted(lines, output), `$ ${command}\nprints\n${printed.join('\n')}\nnot\n${wanted}`).to.equal(true)
  }
}

async function runBlock(room: PageRoom, block: Block): Promise<void> {
  const { language, text, directive } = block
  if (language === 'json') return void JSON.parse(text)
  if (language === 'yaml') return runYaml(room, block)
  if (language === 'console') return runConsole(room, block)
  if (language === 'python') return runPython(room, block)
  const until = /^until (.*)$/.exec(directive)?.[1]
  const outcome = await (language === 'js' ? room.runProgram(text, 'mjs', until) : room.run(text, until))
  if (until === undefined) expectExit(outcome, block)
  else expect(`${outcome.stdout}${outcome.stderr}`).to.contain(until)
}

/** Without Python there is nothing to run. */
async function runPython(room: PageRoom, block: Block): Promise<void> {
  const isThere = 'command -v python3 > /dev/null || exit 0'
  const script = `${isThere}\ncat > .page.py <<'END'\n${block.text}END\npython3 .page.py\n`
  expectExit(await room.run(script), block)
}

async function runYaml(room: PageRoom, block: Block): Promise<void> {
  parse(block.text)
  if (block.directive !== 'config') return
  const script = `cat > .page.yaml <<'END'\n${block.text}END\nstreambus config check .page.yaml\n`
  expectExit(await room.run(script), block)
}

describe('pages', () => {
  it('say the language of every block, and a reason for each that is not run', () => {
    const blocks = pages.flatMap((page) => blocksOf(page, readText(page)))
    expect(blocks.length).to.be.greaterThan(30)
    const place = ({ page, line, language }: Block): string => `${page}:${line} ${language}`
    const unnamed = blocks.filter(({ language }) => !(languages as readonly string[]).includes(language))
    expect(unnamed.map(place), `expected ${languages.join(', ')}`).to.deep.equal([])
    const unknown = blocks.filter(
      ({ directive }) => !/^(|not, because \S.*|exit \d+|until \S.*|config)$/.test(directive),
    )
    expect(unknown.map(place), 'run: not, because ...; exit N; until TEXT; config').to.deep.equal([])
  })

  it('create topics with ifNotExists in programs, so that these run twice', () => {
    const programs = pages
      .flatMap((page) => blocksOf(page, readText(page)))
      .filter(({ language, text }) => (language === 'js' || language === 'ts') && !text.includes('startBroker('))
    const calls = programs.flatMap(({ page, line, text }) =>
      [...text.matchAll(/createTopic\(\{.*?\}\)/gs)].map(([call]) => `${page}:${line} ${call}`),
    )
    expect(calls.length).to.be.greaterThan(2)
    expect(calls.filter((call) => !call.includes('ifNotExists: true'))).to.deep.equal([])
  })

  for (const journey of journeys) {
    const blocks = journey.flatMap((page) => blocksOf(page, readText(page)).filter(isRun))
    if (blocks.length === 0) continue
    describe(journey.join(', '), function () {
      this.slow(10_000)
      const needsArchive = /operating\/(backups|restore|tiered-storage)/.test(journey[0]!)
      const settings = needsArchive ? { STREAMBUS_ARCHIVE_URL: 'archive', STREAMBUS_ARCHIVE_INTERVAL_MS: '1s' } : {}
      let room: PageRoom

      before(async () => {
        room = await PageRoom.open()
        if (needsLogins.test(journey[0]!)) {
          await room.run(addAdmin)
          await room.startBroker({ STREAMBUS_TOKENS_FILE: 'tokens.yaml' })
        }
        if (blocks.some(({ language }) => needsBroker.includes(language))) await room.startBroker(settings)
      })
      after(() => room.close())

      for (const block of blocks) {
        it(`${block.page}:${block.line}: ${block.text.split('\n')[0]}`, () => runBlock(room, block))
      }
    })
  }
})
