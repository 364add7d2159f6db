/**
 * `backup verify --restore`: restores a point into a broker of its own, and compares that with the cluster.
 * Runs on: main. Touches: the client, the archive (reads), a scratch folder, a port on loopback.
 */
import { existsSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import type { PointChoice, PointContents, RestorePlan } from '#core/archive/archive-api.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { bytesText, countText } from '#core/base/text/quantities.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { TemporaryFolder } from '#src/broker/process/temporary-folder.js'
import { startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { pointText, printSentences, restoreText } from '../archive/archive-lines.js'
import { ArchiveSession, clock, unlessInterrupted, withArchive } from '../archive/archive-session.js'
import { compareCopy, type Tally } from '../archive/compare-copy.js'
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { countOf, printOutcome } from '../output.js'
import { withClient } from '../with-client.js'

export interface RehearsalOptions {
  readonly at?: PointChoice
  readonly scratch?: string
  readonly from?: string
  readonly keyFile?: string
}

const dayMs = 86_400_000
/** The copy keeps all records on its disk, and uploads none. */
const configs = { 'remote.storage.enable': '', 'backup.enable': 'false', 'retention.ms': '-1', 'retention.bytes': '-1' }
/** For the journal, and for the indexes. */
const spareBytes = 256 << 20
const maxFaults = 100
/** A restore waits for ever for a store that fails, but a check has to end. */
const patienceMs = 60_000

/** Returns false if the restored records are not the cluster's. */
export async function rehearse(invocation: Invocation, options: RehearsalOptions): Promise<boolean> {
  const contents = await withArchive(invocation, (session) => session.ask('contents', { at: options.at }))
  const { scratch = tmpdir(), from = contents.url, keyFile = contents.keyFile } = options
  if (!existsSync(scratch)) throw new StreamBusError('USAGE', `there is no folder ${scratch}`, { remedy: 'Create it.' })
  if (!from.startsWith('s3://') && !existsSync(from) && options.from === undefined) {
    const remedy = 'Run the command on a broker, or say where the archive is here with --from URL.'
    throw new StreamBusError('USAGE', `this machine has no folder ${from}`, { remedy })
  }
  if (keyFile !== '' && !existsSync(keyFile)) {
    const remedy = "Name your copy of the archive's key with --key-file FILE."
    throw new StreamBusError('USAGE', `this machine has no file ${keyFile}`, { remedy })
  }
  if (contents.topics.length === 0) {
    const facts = { point: contents.point, topics: 0, groups: 0, restored: 0, compared: 0, faults: [] }
    printOutcome(invocation, `${pointText(contents.point)} has no topics to restore`, facts)
    return true
  }
  const folder = TemporaryFolder.make(scratch)
  // The folder is removed at the exit, which neither a closed terminal nor a second Ctrl-C may cut short.
  const [hangUp, ignore] = [(): never => process.exit(ExitCode.interrupted), (): void => undefined]
  process.on('SIGHUP', hangUp).on('SIGINT', ignore)
  const work = withScratchBroker(invocation, folder.path, keyFile, async (copy) => {
    const plan = await restoreInto(copy, contents, from, folder.path)
    return compare(invocation, copy, contents, plan)
  })
  try {
    return await unlessInterrupted(invocation, 'the check was interrupted', work)
  } catch (thrown) {
    const { message, reason } = StreamBusError.from(thrown)
    if (reason !== 'ARCHIVE_KEY_MISSING') throw thrown
    throw new StreamBusError('USAGE', message, { remedy: 'Name a file with all its keys with --key-file FILE.' })
  } finally {
    await folder.remove()
    process.off('SIGHUP', hangUp).off('SIGINT', ignore)
  }
}

async function withScratchBroker<Result>(
  invocation: Invocation,
  folder: string,
  archiveKeyFile: string,
  body: (copy: ArchiveSession) => Promise<Result>,
): Promise<Result> {
  // Other users of this machine must not read the records.
  const { token, tokenHash } = createToken()
  const broker = await startBroker({
    host: '127.0.0.1',
    port: 0,
    tokenEntries: JSON.stringify([{ name: 'verify', roles: ['admin'], tokenHash: `sha256:${tokenHash}` }]),
    dataFolder: `${folder}/data`,
    archiveUrl: `${folder}/archive`,
    archiveKeyFile,
    shards: 1,
    pinShards: false,
    diskReserveBytes: 1,
    retentionCheckIntervalMs: dayMs,
    compactionCheckIntervalMs: dayMs,
  })
  let client: Client | undefined
  try {
    client = await connect({ server: broker.url, token })
    return await body(new ArchiveSession(invocation, client))
  } finally {
    await client?.close()
    await broker.close()
  }
}

async function restoreInto(
  copy: ArchiveSession,
  { point }: PointContents,
  from: string,
  folder: string,
): Promise<RestorePlan> {
  await copy.ask('now', {})
  const request = { from, at: { number: point.number }, rough: !point.isWhole, access: false, configs }
  const plan = await copy.ask('planRestore', request)
  const neededBytes = plan.topics.reduce((sum, { sizeBytes }) => sum + sizeBytes, spareBytes)
  const { bavail, bsize } = statfsSync(folder)
  if (neededBytes > bavail * bsize) {
    const what = `the restore needs ${bytesText(neededBytes)}, but ${folder} has ${bytesText(bavail * bsize)} free`
    throw new StreamBusError('USAGE', what, { remedy: 'Name a folder on a larger disk with --scratch FOLDER.' })
  }
  await copy.ask('restore', request)
  let [doneBytes, movedMs] = [0, clock.nowMs()]
  await copy.repeat(async () => {
    const { restore, problems } = await copy.status()
    if (restore === undefined) return undefined
    if (restore.doneBytes > doneBytes) [doneBytes, movedMs] = [restore.doneBytes, clock.nowMs()]
    const error = problems.find(({ severity }) => severity === 'error')
    const isDamaged = error?.code === 'ARCHIVE_DAMAGED'
    const lacksKey = error?.code === 'ARCHIVE_KEY_MISSING'
    if (error !== undefined && (isDamaged || lacksKey || clock.nowMs() - movedMs > patienceMs)) {
      const what = `${pointText(point)} could not be restored: ${error.what.replace(/\.$/, '')}`
      const name = isDamaged ? 'ARCHIVE_DAMAGED' : 'ARCHIVE_UNAVAILABLE'
      const failure = new StreamBusError(name, what, { remedy: error.remedy })
      throw withReason(failure, lacksKey ? { reason: 'ARCHIVE_KEY_MISSING' } : {})
    }
    return `restoring into a scratch folder: ${restoreText(restore)}`
  })
  return plan
}

async function compare(
  invocation: Invocation,
  copy: ArchiveSession,
  { point, topics }: PointContents,
  plan: RestorePlan,
): Promise<boolean> {
  const tally: Tally = { restored: 0, compared: 0 }
  const faults: string[] = []
  const counts = new Map(plan.topics.map(({ name, count }) => [name, count!]))
  const comparing = withClient(invocation, async (cluster) => {
    for (const topic of topics) {
      const [before, known] = [tally.restored, faults.length]
      for (const partition of topic.stableEnds.keys()) {
        const difference = await compareCopy({ copy: copy.client, cluster }, topic, partition, tally)
        if (difference !== undefined) faults.push(`${topic.name}-${partition}: ${difference}`)
      }
      const [{ records, isExact }, restored] = [counts.get(topic.name)!, tally.restored - before]
      if (faults.length === known && isExact && records !== restored)
        faults.push(
          `${topic.name}: the point names ${countOf(records, 'record')}, but ${countText(restored)} came back`,
        )
    }
  })
  const ended = comparing.then(() => undefined)
  await copy.repeat(
    () => Promise.race([ended, clock.sleep(200).then(() => `comparing: ${countOf(tally.restored, 'record')}`)]),
    0,
  )
  const groups = (await copy.client.admin().listGroups()).length
  const contents = `${countOf(topics.length, 'topic')}, ${countOf(tally.restored, 'record')}`
  const restored = `${contents} and ${countOf(groups, 'group')}`
  const verdict =
    faults.length > 0
      ? `differs from the cluster: ${countOf(faults.length, 'fault')}`
      : `restores ${restored}; the ${countOf(tally.compared, 'record')} that the cluster still has are the same`
  printSentences(invocation, faults.slice(0, maxFaults))
  printOutcome(invocation, `${pointText(point)} ${verdict}`, {
    point,
    topics: topics.length,
    groups,
    ...tally,
    faults: faults.slice(0, maxFaults),
  })
  return faults.length === 0
}
