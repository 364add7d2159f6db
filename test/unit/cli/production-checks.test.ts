/**
 * Each check of `doctor --production` passes a sound cluster, notices its fault, and has its line on the page.
 * Runs on: the test process. Touches: a temporary folder.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { isOnDmCrypt, machineFactsOf } from '#src/broker/inspection/machine-facts.js'
import { productionChecks, productionFindings } from '#src/cli/doctor/production-checks.js'
import type { Survey } from '#src/cli/doctor/survey.js'
import { readText } from '../../tidy/source-tree.js'

const dayMs = 86_400_000

function sound() {
  const ids = [0, 1, 2, 3]
  const cluster = {
    problems: [],
    brokers: ids.map((brokerId) => ({ brokerId, rack: `zone-${brokerId}` })),
    sets: [{ partitions: 1, copies: [0, 1, 2].map((brokerId) => ({ brokerId, state: 'in sync' })) }],
  }
  const answers = ids.map((brokerId) => ({
    brokerId,
    status: {
      version: '0.16.0',
      timeMs: 0,
      tlsExpiresAtMs: 30 * dayMs,
      problem: null,
      clockProblems: [],
      commitLatencyMs: 1,
      diskFreeBytes: 2e9,
      diskReserveBytes: 1e9,
      cluster,
      archive: { problems: [], region: { role: 'primary' }, nowMs: 2, wholeMs: 1, intervalMs: 1, isEncrypted: true },
    },
    settings: ['tokensFile', 'clusterSecretFile'].map((key) => ({ key, value: 'file', source: 'option' })),
    machine: { platform: 'linux', hasTimeServer: true, volume: { type: 0xef53, freeRatio: 0.2, isOnDmCrypt: true } },
    withFewCopies: { count: 0, firstNames: [] },
    scrapedAgoMs: 1000,
    clockAheadMs: { min: 5000, max: 5010 },
  }))
  return { cluster, answers, missing: [] }
}

const openIn = (survey: object): string[] =>
  productionFindings(survey as Survey).flatMap(({ status, check }) => (status === 'ok' ? [] : `${status} ${check}`))

describe('doctor --production', () => {
  it("checks exactly the lines of the page's list", () => {
    const rows = readText('docs/operating/production.md').matchAll(/^\| \*\*(.+?)\*\* \| (.+?) \|/gm)
    const lines = productionChecks.map(({ name, line }) => [name, line])
    expect([...rows].map((row) => row.slice(1))).to.deep.equal(lines)
  })

  for (const [path, value, expected] of [
    ['status.version', '0.17.0', 'warn brokers'],
    ['status.damagedSegments', 1, 'fail brokers'],
    ['status.tlsExpiresAtMs', undefined, 'fail TLS'],
    ['status.tlsExpiresAtMs', -1, 'fail TLS'],
    ['status.tlsExpiresAtMs', 29 * dayMs, 'warn TLS'],
    ['settings.0.value', '', 'fail logins'],
    ['settings.1.value', '', 'warn secret'],
    ['withFewCopies.count', 1, 'fail copies'],
    ['status.cluster.sets.0.copies.0.state', 'behind', 'warn copies'],
    ['status.cluster.brokers.0.rack', '', 'warn racks'],
    ['status.cluster.brokers.0.rack', 'zone-1', 'warn racks'],
    ['clockAheadMs', { min: 6100, max: 6110 }, 'fail clocks'],
    ['clockAheadMs.max', 7000, 'unknown clocks'],
    ['machine.hasTimeServer', false, 'unknown time server'],
    ['machine.volume.type', 0x01021994, 'fail disk'],
    ['status.commitLatencyMs', 11, 'warn disk'],
    ['machine.volume.freeRatio', 0.19, 'warn free space'],
    ['status.diskFreeBytes', 1, 'fail free space'],
    ['machine.volume.isOnDmCrypt', false, 'unknown encryption'],
    ['status.archive', undefined, 'fail backups'],
    ['status.archive.nowMs', dayMs, 'warn backups'],
    ['status.archive.isEncrypted', false, 'warn backups'],
    ['settings.0.source', 'set while running', 'warn settings'],
    ['scrapedAgoMs', 300_001, 'warn metrics'],
  ] as const) {
    it(`says "${expected}" if one broker's ${path} is ${JSON.stringify(value)}`, () => {
      const survey = sound()
      const keys = path.split('.')
      keys.slice(0, -1).reduce((part, key) => part[key], survey.answers[2])[keys.at(-1)!] = value
      expect(openIn(survey)).to.have.members([expected, 'unknown restore', 'unknown alerts'])
    })
  }

  it("warns if one rack has the majority of the metadata's voters", () => {
    const survey = sound()
    survey.cluster.brokers[3]!.rack = 'zone-0'
    const withVoters = (...metadataVoters: number[]) =>
      openIn({ ...survey, cluster: { ...survey.cluster, metadataVoters } })
    expect(withVoters(0, 1, 2)).to.not.include('warn racks')
    expect(withVoters(0, 1, 3)).to.include('warn racks')
  })

  it("names the error of a folder that it can't examine, and doesn't pass the backups", async () => {
    const missing = `${tmpdir()}/streambus-missing-${process.pid}`
    for (const [dataFolder, expected] of [
      [missing, ['fail disk', 'unknown backups']],
      [tmpdir(), ['unknown backups']],
    ]) {
      const survey = sound()
      survey.answers[2].machine = await machineFactsOf({ dataFolder, archiveUrl: missing })
      const named = productionFindings(survey).filter((finding) => JSON.stringify(finding).includes('ENOENT'))
      expect(named.map(({ status, check }) => `${status} ${check}`)).to.deep.equal(expected)
    }
  })

  it('passes no line while a broker is missing', () => {
    expect(openIn({ ...sound(), missing: [{ brokerId: 4, why: 'down' }] })).to.have.length(productionChecks.length)
  })

  it('takes a volume for encrypted only if every device below it is', async () => {
    const folder = mkdtempSync(`${tmpdir()}/streambus-sysfs-`)
    try {
      mkdirSync(`${folder}/slaves/dm-0/dm`, { recursive: true })
      writeFileSync(`${folder}/slaves/dm-0/dm/uuid`, 'CRYPT-LUKS2-0123-streambus\n')
      expect(await isOnDmCrypt(folder)).to.equal(true)
      mkdirSync(`${folder}/slaves/sdb`)
      expect(await isOnDmCrypt(folder)).to.equal(false)
    } finally {
      rmSync(folder, { recursive: true })
    }
  })
})
