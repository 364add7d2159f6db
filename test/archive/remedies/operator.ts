/**
 * A tired operator, who runs what the command line prints. `npm run check` demands a call of `follow` for each remedy.
 * Runs on: the test process. Touches: child processes, the stage's folder.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { ArchivedBroker, type ArchiveStage, objectsHolding, quickArchive } from '../../support/archive-fixture.js'
import { TestCluster } from '../../support/cluster-fixture.js'
import { type CliOptions, runCli } from '../../support/run-cli.js'
import type { FailoverOption } from '../../support/test-clusters.js'
import { until } from '../../support/until.js'

export const leap = 1_000_000_000

export interface Said {
  readonly args: readonly string[]
  readonly exitCode: number | null
  /** Both streams. */
  readonly text: string
}

export interface Following extends CliOptions {
  /** What the operator puts in for placeholders such as OTHER_REGION. */
  readonly fill?: Readonly<Record<string, string>>
  /** For advice in prose: options that are added to the last command, or a whole command. It must name the new ones. */
  readonly adding?: string
  readonly instead?: string
  /** By default it must succeed. */
  readonly exitCode?: number
}

const wordsOf = (line: string): string[] =>
  (line.match(/('[^']*'|[^\s'])+/g) ?? []).map((word) => word.replaceAll("'", ''))
const program = String.raw`(?:npx --no -- )?streambus(?:-cli)? `

export async function run(args: readonly string[] | string, options: CliOptions = {}): Promise<Said> {
  const words = typeof args === 'string' ? wordsOf(args) : args
  const { exitCode, stdout, stderr } = await runCli(words, options)
  return { args: words, exitCode, text: stdout + stderr }
}

export const addressOf = ({ broker }: ArchivedBroker): string => `127.0.0.1:${broker.port}`

/** Only --server names the broker, so a printed command that lacks it goes nowhere. */
export async function type(
  broker: ArchivedBroker,
  line: string,
  exitCode = 0,
  options: CliOptions = {},
): Promise<Said> {
  const said = await run(`--server ${addressOf(broker)} ${line}`, options)
  expect(said.exitCode, `${line}: ${said.text}`).to.equal(exitCode)
  return said
}

/** Repeats a command until it prints `words`, because a status takes a moment to show a new state. */
export function typeUntil(broker: ArchivedBroker, line: string, words: string, timeoutMs?: number): Promise<Said> {
  const attempt = async () => {
    const said = await run(`--server ${addressOf(broker)} ${line}`)
    return said.text.replace(/\s+/g, ' ').includes(words) ? said : delay(200, false as const)
  }
  return until(`${line} prints "${words}"`, attempt, timeoutMs)
}

function adviceAt(words: string, { args, text }: Said, { adding, instead }: Following): readonly string[] {
  const found = new RegExp(
    words
      .replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
      .replaceAll(' ', '\\s+')
      .replaceAll('…', '.+'),
  ).exec(text)
  expect(found, `"${words}" in: ${text}`).not.to.equal(null)
  if (adding !== undefined || instead !== undefined) {
    const next = instead === undefined ? [...args, ...wordsOf(adding!)] : wordsOf(instead)
    for (const word of next) if (word.startsWith('--') && !args.includes(word)) expect(text).to.include(word)
    return next
  }
  // The command that the words touch, or else the next one.
  const commands = [
    ...text.matchAll(new RegExp(`\`${program}([^\`\\n]*)\`|(?<!\`)(?<!-- )${program}([^\\n]*?)(?=, which |$)`, 'gm')),
  ]
  const command = commands.find(({ index, 0: all }) => text.slice(index + all.length, found!.index).trim() === '')
  expect(command, `a command at "${words}" in: ${text}`).not.to.equal(undefined)
  return wordsOf(command![1] ?? command![2]!)
}

/** Runs the remedy at `words` as it is printed, and answers its question with yes. An ellipsis stands for a value. */
export async function follow(words: string, said: Said, options: Following = {}): Promise<Said> {
  const args = adviceAt(words, said, options).map((word) => options.fill?.[word] ?? word)
  let next = await run(args, options)
  if (next.exitCode === 2 && next.text.includes('add --yes')) next = await run([...args, '--yes'], options)
  expect(next.exitCode, `${args.join(' ')}: ${next.text}`).to.equal(options.exitCode ?? 0)
  return next
}

/** Presses Ctrl-C once the command has printed `words` on stderr. */
export function interruptAt(words: string): CliOptions {
  return { onOutput: (_stdout, stderr) => (stderr.includes(words) ? 'SIGINT' : undefined) }
}

/** Changes the objects that hold `text`, and returns what puts them back. */
export function damage(archiveFolder: string, text: string): () => void {
  const paths = objectsHolding(archiveFolder, text).map((name) => `${archiveFolder}/objects/${name}`)
  const sound = paths.map((path) => [path, readFileSync(path)] as const)
  expect(sound, `objects with ${text}`).not.to.have.length(0)
  for (const [path, bytes] of sound)
    writeFileSync(path, bytes.toString('latin1').replace(text, text.toUpperCase()), 'latin1')
  return () => sound.forEach(([path, bytes]) => writeFileSync(path, bytes))
}

export async function filled(broker: ArchivedBroker, name: string, count: number, configs = {}): Promise<void> {
  await broker.admin.createTopic({ name, configs })
  await broker.write(name, 0, count)
}

export const valuesOf = async (broker: ArchivedBroker, name: string): Promise<number[]> =>
  (await broker.read(name)).map(([, value]) => Number(value)).sort((one, other) => one - other)

export const range = (count: number, first = 0): number[] => Array.from({ length: count }, (_, at) => first + at)

export const configsOf = ({ broker }: ArchivedBroker, name: string) => broker.image().topicByName(name)?.configs

export const offsetOf = async ({ admin }: ArchivedBroker, group: string) =>
  (await admin.describeGroup(group)).partitions[0].committedOffset

/** The topic that a restore has reported. */
export const restoredBy = ({ text }: Said): string => /^(?:restored|created) topic (\S+)/m.exec(text)![1]!

/** A region of one broker or of three, seen through its first broker. */
export async function startRegion(
  stage: ArchiveStage,
  name: string,
  size: number,
  options = {},
  failover: FailoverOption = {},
): Promise<ArchivedBroker> {
  if (size === 1) return stage.start(name, options)
  const config = { ...quickArchive, archiveUrl: `${stage.folder}/${name}-archive`, ...options }
  stage.time.share()
  const cluster = await TestCluster.start({ config, ...failover })
  const first = new ArchivedBroker(cluster.broker(0), await connect({ server: cluster.url(0) }), [])
  first.close = async () => {
    await first.client.close({ timeoutMs: 1 }).catch(() => undefined)
    await cluster.close()
  }
  return Object.assign(stage.add(first), { cluster })
}
