/**
 * One check for each line of docs/operating/production.md. A test keeps the two lists equal.
 * Runs on: main. Touches: nothing.
 */
import { archiveProblemsOf } from '#core/archive/archive-summary.js'
import { runningSource } from '#core/base/config/setting-sources.js'
import { bytesText, latencyText, percentText, spanText } from '#core/base/text/quantities.js'
import { listed } from '#core/cluster/status/partition-counts.js'
import type { SetStatus } from '#core/cluster/status/cluster-document.js'
import { voterProblems } from '#core/cluster/status/voter-problems.js'
import { quoted } from '#core/base/text/shell-words.js'
import { printable } from '#src/terminal/text-width.js'
import { countOf } from '../output.js'
import { issuerChecks } from './broker-checks.js'
import { fileSystems, slowMs, suspiciousMs } from './disk-checks.js'
import type { Finding } from './finding.js'
import { settingOf, type Survey, type SurveyedBroker } from './survey.js'

type Verdict = readonly [status: Finding['status'], found: string, remedy?: string]
type Verdicts = Iterable<Verdict>

interface ProductionCheck {
  readonly name: string
  /** The page's line, which is printed if the check yields nothing. */
  readonly line: string
  readonly ofCluster?: (survey: Survey) => Verdicts
  readonly ofBroker?: (broker: SurveyedBroker) => Verdicts
}

export const productionChecks: readonly ProductionCheck[] = [
  {
    name: 'brokers',
    line: 'Three or more brokers run one release, without problems.',
    ofCluster: brokers,
    ofBroker: health,
  },
  { name: 'TLS', line: 'Every broker has a certificate that lasts 30 more days.', ofBroker: tls },
  { name: 'logins', line: 'Every client must log in.', ofBroker: logins },
  { name: 'secret', line: "The cluster's secret is in a file, so you can rotate it.", ofBroker: secret },
  { name: 'copies', line: 'Every topic has three copies or more, all in sync.', ofCluster: copies },
  { name: 'racks', line: 'The metadata and every replica set keep a majority if one rack fails.', ofCluster: racks },
  { name: 'clocks', line: "The brokers' clocks agree within a second.", ofCluster: clocks },
  { name: 'time server', line: 'A time server sets every clock.', ofBroker: timeServer },
  { name: 'disk', line: 'Records are on a local disk that syncs within 10 ms.', ofBroker: disk },
  { name: 'free space', line: 'A fifth of every disk is free.', ofBroker: freeSpace },
  { name: 'encryption', line: 'The volume of the data folder is encrypted.', ofBroker: encryption },
  { name: 'backups', line: 'Backups are recent, encrypted, and on other storage.', ofBroker: backups },
  { name: 'restore', line: 'You have tried a restore.', ofCluster: restore },
  { name: 'settings', line: 'Settings survive a restart, and fault injection is off.', ofBroker: settings },
  { name: 'metrics', line: "Every broker's metrics were read in the last five minutes.", ofBroker: metrics },
  { name: 'alerts', line: 'Alerts reach a person.', ofCluster: alerts },
]

const dayMs = 86_400_000
const idsOf = (some: readonly { readonly brokerId: number }[]): number[] => some.map(({ brokerId }) => brokerId)

export function productionFindings(survey: Survey): Finding[] {
  return productionChecks.flatMap(({ name, line, ofCluster, ofBroker }) => {
    const verdicts = [...(ofCluster?.(survey) ?? []), ...(ofBroker ? ofEach(survey, ofBroker) : [])]
    if (verdicts.length === 0) {
      const isPartial = survey.missing.length > 0
      verdicts.push(isPartial ? ['unknown', `not checked on ${listed('broker', idsOf(survey.missing))}`] : ['ok', line])
    }
    return verdicts.map(([status, found, remedy]) => ({
      status,
      check: name,
      found: printable(found),
      ...(remedy && { remedy: printable(remedy) }),
    }))
  })
}

/** Brokers with the same verdict share a line. */
function ofEach({ answers }: Survey, check: (broker: SurveyedBroker) => Verdicts): Verdict[] {
  const lines = new Map<string, { readonly verdict: Verdict; readonly ids: number[] }>()
  for (const broker of answers) {
    for (const verdict of check(broker)) {
      lines.set(verdict[1], { verdict, ids: [...(lines.get(verdict[1])?.ids ?? []), broker.brokerId] })
    }
  }
  return [...lines].map(([found, { verdict, ids }]) => [
    verdict[0],
    `${listed('broker', ids)}: ${found}`,
    verdict[2] ?? '',
  ])
}

function* brokers({ cluster, answers, missing }: Survey): Verdicts {
  const count = answers.length + missing.length
  if (count < 3) yield ['fail', `only ${countOf(count, 'broker')}`, 'Run three; see docs/operating/first-cluster.md.']
  for (const { brokerId, why } of missing) yield ['fail', `broker ${brokerId} can't be checked: ${why}`]
  for (const { severity, what, remedy } of cluster?.problems ?? []) {
    if (severity !== 'note') yield [severity === 'critical' ? 'fail' : 'warn', what, remedy]
  }
  const releases = new Set(answers.map(({ status }) => status.version))
  if (releases.size > 1) yield ['warn', `they run ${listed('release', [...releases])}`, 'Finish the upgrade.']
}

function* health({ status: { problem, damagedSegments } }: SurveyedBroker): Verdicts {
  if (problem !== null) yield ['fail', problem.message, problem.remedy]
  if (damagedSegments > 0) yield ['fail', countOf(damagedSegments, 'damaged segment'), 'The log names the files.']
}

function* tls({ status: { tlsExpiresAtMs, timeMs } }: SurveyedBroker): Verdicts {
  if (tlsExpiresAtMs === undefined) return yield ['fail', 'no TLS', 'Set tlsCertificateFile and tlsKeyFile.']
  const days = Math.floor((tlsExpiresAtMs - timeMs) / dayMs)
  const remedy = 'Renew it. The broker reads the new file by itself.'
  if (days < 0) yield ['fail', 'the certificate has expired', remedy]
  else if (days < 30) yield ['warn', `the certificate expires in ${countOf(days, 'day')}`, remedy]
}

function* logins(broker: SurveyedBroker): Verdicts {
  for (const { found, remedy = '' } of issuerChecks(broker.status)) yield ['warn', found, remedy]
  if (settingOf(broker, 'tokensFile') === '' && settingOf(broker, 'tokenEntries') === '') {
    yield ['fail', 'whoever connects may do everything', 'Set tokensFile; see docs/operating/security.md.']
  } else if (settingOf(broker, 'allowInsecure') === 'true') {
    yield ['warn', 'allowInsecure would permit a start without logins', 'Delete that setting.']
  }
}

function* secret(broker: SurveyedBroker): Verdicts {
  if (broker.status.cluster === undefined) yield ['ok', 'a broker on its own needs none']
  else if (settingOf(broker, 'clusterSecretFile') === '') {
    yield ['warn', 'a change of clusterSecret needs a restart', 'Use clusterSecretFile; see docs/operating/cluster.md.']
  }
}

function* copies({ cluster, answers }: Survey): Verdicts {
  if (cluster === undefined) return yield ['fail', 'a broker on its own keeps one copy', 'Run three brokers.']
  const few = answers.find(({ withFewCopies }) => withFewCopies.count > 0)?.withFewCopies
  if (few !== undefined) {
    const names = `${few.firstNames.join(', ')}${few.count > few.firstNames.length ? ', ...' : ''}`
    const found = `${countOf(few.count, 'topic')} with fewer than three copies: ${names}`
    yield ['fail', found, `Add copies with: streambus cluster replicate ${few.firstNames.join(' ')}`]
  }
  const late = cluster.sets
    .flatMap((set) => (set.partitions > 0 ? set.copies : []))
    .filter(({ state }) => state !== 'in sync' && state !== 'leaving')
  if (late.length === 0) return
  yield ['warn', `copies on ${listed('broker', idsOf(late))} are not in sync`, 'See why with: streambus cluster status']
}

function* racks({ cluster }: Survey): Verdicts {
  const remedy = 'Spread the brokers over three zones, and set rack on each.'
  if (cluster === undefined) return yield ['warn', 'a broker on its own is in one place', remedy]
  const unplaced = cluster.brokers.filter(({ rack }) => rack === '')
  if (unplaced.length > 0) return yield ['warn', `${listed('broker', idsOf(unplaced))}: rack is not set`, remedy]
  const rackOf = new Map(cluster.brokers.map(({ brokerId, rack }) => [brokerId, rack]))
  const names = [...new Set(rackOf.values())]
  if (names.length < 3) return yield ['warn', `all brokers are in ${listed('rack', names)}`, remedy]
  for (const note of voterProblems(cluster.brokers, cluster.metadataVoters ?? []))
    yield ['warn', note.what, note.remedy]
  for (const name of names) {
    const fixes = cluster.sets
      .filter((set) => {
        const inRack = set.copies.filter(({ brokerId }) => rackOf.get(brokerId) === name)
        return set.partitions > 0 && 2 * inRack.length >= set.copies.length
      })
      .map(rackRemedyOf)
    for (const fix of new Set(fixes)) {
      const sets = countOf(fixes.filter((one) => one === fix).length, 'replica set')
      yield ['warn', `${sets} would have no majority without rack ${name}`, fix]
    }
  }
}

function rackRemedyOf({ copies, isAssigned }: SetStatus): string {
  if (copies.length < 3) return 'Give their topics three copies with: streambus cluster replicate TOPIC'
  return isAssigned === true
    ? 'Their brokers are assigned. `streambus cluster status` names the topics. ' +
        'End that with: streambus cluster unassign TOPIC'
    : 'Move the copies apart with: streambus cluster rebalance'
}

function* clocks({ answers }: Survey): Verdicts {
  const problems = new Map(answers.flatMap(({ status }) => status.clockProblems.map((one) => [one.what, one.remedy])))
  for (const [what, remedy] of problems) yield ['warn', what, remedy]
  if (answers.length < 2) return
  const ahead = answers.reduce((one, other) => (other.clockAheadMs.min > one.clockAheadMs.min ? other : one))
  const behind = answers.reduce((one, other) => (other.clockAheadMs.max < one.clockAheadMs.max ? other : one))
  const gapMs = ahead.clockAheadMs.min - behind.clockAheadMs.max
  const bounds = answers.flatMap(({ clockAheadMs: { min, max } }) => [min, max])
  if (gapMs > 1000) {
    const found = `broker ${ahead.brokerId} is ${spanText(gapMs)} ahead of broker ${behind.brokerId}`
    yield ['fail', found, 'Set the clocks by a time server.']
  } else if (Math.max(...bounds) - Math.min(...bounds) > 1000) {
    yield ['unknown', 'the answers took too long to compare the clocks', 'Run the check again, nearer to the brokers.']
  }
}

function* timeServer({ machine }: SurveyedBroker): Verdicts {
  if (machine.hasTimeServer) return
  yield ['unknown', "no sign of systemd-timesyncd, and others can't be seen", 'Run timedatectl on each machine.']
}

const silentFolder = "the data or archive folder doesn't answer"

function* disk({ machine: { volume, platform, folderError }, status: { commitLatencyMs } }: SurveyedBroker): Verdicts {
  if (volume === undefined) return yield ['fail', folderError ?? silentFolder, 'Check its mount.']
  const known = platform === 'linux' ? fileSystems.get(volume.type >>> 0) : undefined
  if (known === undefined) yield ['unknown', 'the file system is of an unknown kind', 'Prefer ext4 or xfs on Linux.']
  else if (known.trouble !== undefined) {
    const isLost = ['tmpfs', 'ramfs', 'overlay'].includes(known.name)
    yield [isLost ? 'fail' : 'warn', `${known.name}: ${known.trouble[0]}`, known.trouble[1]]
  }
  const took = `a synced write took ${latencyText(commitLatencyMs)} at the start`
  if (commitLatencyMs > slowMs) yield ['warn', took, 'Use a faster disk: every acknowledgement waits for one.']
  if (commitLatencyMs < suspiciousMs) yield ['warn', `${took}, too fast for a disk`, 'Use one that honours syncs.']
}

function* freeSpace({ machine: { volume }, status: { diskFreeBytes, diskReserveBytes } }: SurveyedBroker): Verdicts {
  if (volume === undefined) return yield ['unknown', "the disk doesn't answer"]
  const free = `${bytesText(diskFreeBytes)} free (${percentText(volume.freeRatio)})`
  const found = `${free}; writes stop at ${bytesText(diskReserveBytes)}`
  const remedy = 'Enlarge the disk, or shorten the retention of topics.'
  if (diskFreeBytes < diskReserveBytes) yield ['fail', found, remedy]
  else if (volume.freeRatio < 0.2) yield ['warn', found, remedy]
}

function* encryption({ machine }: SurveyedBroker): Verdicts {
  if (machine.volume?.isOnDmCrypt === true) return
  yield ['unknown', "no sign of LUKS, and other encryption can't be seen", "Check the volume's settings."]
}

function* backups({ machine, status: { archive, uptimeMs } }: SurveyedBroker): Verdicts {
  if (archive === undefined) return yield ['fail', 'backups are off', 'Set archiveUrl; see docs/operating/backups.md.']
  for (const { severity, what, remedy } of archiveProblemsOf(archive, uptimeMs)) {
    yield [severity === 'error' ? 'fail' : 'warn', what, remedy]
  }
  if ((archive.wholeMs ?? archive.region.followedMs) === undefined) {
    yield ['warn', 'the first backup is not complete', 'Watch it with: streambus backup status']
  }
  if (machine.volume === undefined || machine.folderError !== undefined) {
    yield ['unknown', `the archive's disk is unchecked: ${machine.folderError ?? silentFolder}`, 'Check its mount.']
  } else if (machine.volume.holdsArchive) {
    yield ['fail', "the archive is on the data folder's disk", 'Set archiveUrl to a bucket, or to other storage.']
  }
  if (!archive.isEncrypted) yield ['warn', 'archiveKeyFile is not set', 'See docs/operating/backups.md.']
}

function* restore(): Verdicts {
  yield ['unknown', "brokers can't know whether you have tried one", 'Restore a topic under another name, and read it.']
}

function* settings(broker: SurveyedBroker): Verdicts {
  if (settingOf(broker, 'chaos') === 'true')
    yield ['fail', 'admins may inject faults', 'Delete the setting chaos, which a local trial cluster has.']
  const keys = broker.settings.flatMap(({ key, source }) => (source === runningSource ? [key] : []))
  if (keys.length === 0) return
  const entries = broker.settings.flatMap(({ key, value }) => (keys.includes(key) ? quoted(`${key}=${value}`) : []))
  const remedy =
    `Keep them with \`streambus broker config set --cluster ${entries.join(' ')}\`, ` +
    'and then unset them on the broker.'
  yield ['warn', `a restart resets ${keys.join(', ')}`, remedy]
}

function* metrics({ scrapedAgoMs }: SurveyedBroker): Verdicts {
  if (scrapedAgoMs !== undefined && scrapedAgoMs <= 300_000) return
  const when = scrapedAgoMs === undefined ? 'since the start' : `for ${spanText(scrapedAgoMs)}`
  yield ['warn', `nobody has read /metrics ${when}`, 'Scrape every broker; see docs/operating/monitoring.md.']
}

function* alerts(): Verdicts {
  const remedy = 'Load deploy/prometheus/alerts.yml, stop one broker, and see who is paged.'
  yield ['unknown', "brokers can't see your alerting", remedy]
}
