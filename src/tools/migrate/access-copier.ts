/**
 * Copies ACLs and quotas from Kafka, each of them once. What can't be read or written is reported, and never stops
 * the migration of records.
 * Runs on: main. Touches: both clusters.
 *
 * Nothing is deleted or overwritten on the target. People withdraw rights on Kafka to keep out clients that have moved.
 */
import { checkRow } from '#core/cluster/metadata/row-checks.js'
import { type AclRow, aclKeyOf, quotaKeyOf, type QuotaRow } from '#core/cluster/metadata/rows.js'
import { aclRowOf, coversName, kafkaAclOf } from '#core/frontend/access/kafka-acls.js'
import { type KafkaQuota, quotaEntityOf } from '#core/frontend/access/kafka-quotas.js'
import { aclText, chooseAcls } from './acl-choice.js'
import { expected, failure } from './failure.js'
import { createAcls, describeAcls, describeQuotas, setQuotas, usersWithPasswords } from './kafka/access.js'
import type { Ledger } from './ledger.js'
import { someOf } from './progress.js'
import { copiesOf, isChosen, type Route } from './route.js'
import { groupedBy } from './tasks.js'
import { selectableTopics, type TopicPlan } from './topic-plans.js'

export interface AccessReport {
  /** What is to be created, or was. */
  acls: readonly AclRow[]
  quotas: readonly QuotaRow[]
  readonly uncopied: { readonly what: string; readonly why: string }[]
  readonly warnings: string[]
}

/** `copy` leaves the quotas to `finish`, because a default quota would slow down the migration itself. */
export type AccessStep = 'plan' | 'copy' | 'finish'

export function copyAccess(
  route: Route,
  ledger: Ledger,
  plans: readonly TopicPlan[],
  step: AccessStep,
): Promise<AccessReport> {
  const moving = plans.filter(({ state }) => state === 'copying' || (state === 'new' && step !== 'finish'))
  return new AccessCopier(
    route,
    ledger,
    moving.map(({ name }) => name),
    step,
  ).run()
}

export function uncopiedLines({ uncopied }: AccessReport): string[] {
  return Array.from(
    groupedBy(uncopied, ({ why }) => why),
    ([why, same]) => `${someOf(same.map(({ what }) => what))}: not copied, because ${why}`,
  )
}

const textOf = (rows: readonly AclRow[]): string => someOf(rows.map((row) => `"${aclText(kafkaAclOf(row))}"`))

class AccessCopier {
  private readonly route: Route
  private readonly ledger: Ledger
  private readonly moving: readonly string[]
  private readonly step: AccessStep
  private readonly report: AccessReport = { acls: [], quotas: [], uncopied: [], warnings: [] }
  /** From the first write on, a failure may leave a part of the rows on the target. */
  private writing: 'ACLs' | 'quotas' | undefined

  constructor(route: Route, ledger: Ledger, moving: readonly string[], step: AccessStep) {
    this.route = route
    this.ledger = ledger
    this.moving = moving
    this.step = step
  }

  async run(): Promise<AccessReport> {
    if (this.route.skipsAccess === true || this.moving.length === 0) return this.report
    const leaveOut = (what: string) => (error: unknown) =>
      void this.report.uncopied.push({
        what: this.writing === what ? `some or all ${what}` : what,
        why: expected(error).message,
      })
    await this.copyAcls().catch(leaveOut('ACLs'))
    if (this.step === 'copy') return this.report
    await this.copyQuotas().catch(leaveOut('quotas'))
    // Whoever may not list passwords may not list ACLs either, which has been reported.
    await this.notePasswords().catch(expected)
    return this.report
  }

  /** Returns the rows of both sides. Throws if the source has some that the target can't take. */
  private async read<Row>(describe: (cluster: Route['source']) => Promise<Row[] | undefined>, lack: string) {
    const { source, target, keepsOffsets } = this.route
    const copied = this.ledger.copiedAccessOf(source.clusterId)
    const wanted = (await source.withRetries(() => describe(source))) ?? []
    if (wanted.length === 0 && copied.size === 0) return { wanted, existing: [], copied }
    if (!keepsOffsets) throw failure(`the way back leaves ${target.name}'s own as they are`, '')
    const existing = await target.withRetries(() => describe(target))
    if (existing === undefined) throw failure(`${target.name} ${lack}`, '')
    return { wanted, existing, copied }
  }

  private async copyAcls(): Promise<void> {
    const { route, report } = this
    const { wanted, existing, copied } = await this.read(describeAcls, 'has no logins (tokensFile)')
    const present = new Map(existing.map(aclRowOf).map((row) => [aclKeyOf(row), row]))
    const facts = { present: new Set(present.keys()), copied, isRelevant: this.relevance() }
    const { missing, keys, leftOut } = chooseAcls(wanted, facts)
    for (const { acl, why } of leftOut) report.uncopied.push({ what: `"${aclText(acl)}"`, why })
    if (this.step !== 'plan') {
      this.writing = 'ACLs'
      await route.target.withRetries(() => createAcls(route.target, missing))
      await this.remember([...missing.map(aclKeyOf), ...[...keys].filter((key) => present.has(key))])
    }
    report.acls = missing
    this.warn(
      missing,
      [...copied].flatMap((key) => (keys.has(key) ? [] : (present.get(key) ?? []))),
    )
  }

  /** An ACL for topics that don't exist yet is copied unless --topics is given. */
  private relevance(): (row: AclRow) => boolean {
    const { source, topics } = this.route
    const [moving, all] = [new Set(this.moving), new Set(source.topics.keys())]
    const covers = (row: AclRow, names: ReadonlySet<string>): boolean =>
      row.pattern === 'literal'
        ? row.name === '*' || names.has(row.name)
        : [...names].some((name) => coversName(row, name))
    return (row) => row.resource !== 'topic' || covers(row, moving) || (topics.length === 0 && !covers(row, all))
  }

  private warn(added: readonly AclRow[], withdrawn: readonly AclRow[]): void {
    const { source, target } = this.route
    const own = [...target.topics.values()].filter(({ name }) => !name.startsWith('_') && !source.topics.has(name))
    const isAdmin = ({ resource, permission, operation }: AclRow): boolean =>
      resource === 'cluster' && permission === 'allow' && (operation === 'all' || operation === 'alter')
    const cases = [
      [
        added.filter(({ principal }) => principal === 'User:*'),
        `applies to the users that ${target.name} already has too`,
      ],
      [
        added.filter((row) => row.resource === 'topic' && own.some(({ name }) => coversName(row, name))),
        `also covers topics that only ${target.name} has`,
      ],
      [added.filter(isAdmin), 'lets that user edit all users and ACLs'],
      [
        added.filter(({ principal }) => principal.includes('=')),
        "applies only to a user with exactly that name, not to a certificate's subject",
      ],
      [withdrawn, `was deleted on ${source.name}, but stays on ${target.name} until you run "streambus acl delete"`],
    ] as const
    for (const [rows, what] of cases) if (rows.length > 0) this.report.warnings.push(`${textOf(rows)}: ${what}`)
  }

  private async copyQuotas(): Promise<void> {
    const { route, report } = this
    const { wanted, existing, copied } = await this.read(describeQuotas, 'has no quotas')
    const present = new Map(existing.map(quotaRowOf).map((row) => [quotaKeyOf(row), row]))
    const missing: QuotaRow[] = []
    const later = this.laterTopics()
    for (const quota of wanted) {
      try {
        const row = quotaRowOf(quota)
        const values: Readonly<Record<string, number>> | undefined = present.get(quotaKeyOf(row))?.values
        if (copied.has(quotaKeyOf(row))) continue
        if (values === undefined && later.length > 0 && quota.entity.every(({ entityName }) => entityName === null)) {
          const remedy = 'the last finish copies defaults, or use "streambus quota set"'
          report.uncopied.push({
            what: quotaText(quota),
            why: `that would slow the copy of ${someOf(later)}; ${remedy}`,
          })
        } else if (values === undefined) missing.push(row)
        else if (quota.values.some(({ key, value }) => values[key] !== value))
          report.uncopied.push({ what: quotaText(quota), why: `${route.target.name} has its own` })
      } catch (error) {
        report.uncopied.push({ what: quotaText(quota), why: expected(error).message })
      }
    }
    if (this.step === 'finish') {
      this.writing = 'quotas'
      await route.target.withRetries(() => setQuotas(route.target, missing))
      await this.remember(missing.map(quotaKeyOf))
    }
    report.quotas = missing
  }

  /** Returns the topics that --topics leaves for another run. Those of --exclude aren't expected to move. */
  private laterTopics(): string[] {
    const { route, ledger } = this
    const finished = new Set(
      [...ledger.entries.values()].flatMap(({ note, endOffsets }) =>
        endOffsets !== undefined && note.sourceCluster === route.source.clusterId ? note.topic : [],
      ),
    )
    const whole = { ...route, topics: [] }
    return selectableTopics(route.source)
      .map(({ name }) => name)
      .filter((name) => isChosen(whole, name) && !isChosen(route, name) && !finished.has(name))
  }

  private async notePasswords(): Promise<void> {
    const { source, target } = this.route
    const names = await usersWithPasswords(source)
    if (names.length === 0) return
    const known = new Set(await usersWithPasswords(target).catch((error: unknown) => void expected(error)))
    const why = `${source.name} can't export passwords; set them on ${target.name} with kafka-configs`
    for (const name of names) if (!known.has(name)) this.report.uncopied.push({ what: `the password of ${name}`, why })
  }

  private async remember(keys: readonly string[]): Promise<void> {
    const { route, ledger } = this
    if (keys.length === 0) return
    await route.target.withRetries(async () => {
      await ledger.create(copiesOf(route))
      await ledger.noteAccess(route.source.clusterId, keys)
    })
  }
}

function quotaRowOf({ entity, values }: KafkaQuota): QuotaRow {
  const row = { ...quotaEntityOf(entity), values: Object.fromEntries(values.map(({ key, value }) => [key, value])) }
  checkRow({ table: 'quotas', action: 'set', row })
  return row
}

function quotaText({ entity }: KafkaQuota): string {
  const parts = entity.map(({ entityType, entityName }) => `${entityType} ${entityName ?? '<default>'}`)
  return `the quota of ${parts.join(' with ')}`
}
