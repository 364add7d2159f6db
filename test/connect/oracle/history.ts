/**
 * One history: a database, its connector, and random writes, DDL and commands. At its end, each topic equals its table,
 * or the connector names the table in a gap. The printed remedies must then make all of them equal.
 * Runs on: the test process. Touches: that database and connector.
 */
import { setTimeout as delay } from 'node:timers/promises'
import pg from 'pg'
import type { Manager } from '#src/tools/connect/manager.js'
import type { Position } from '#src/tools/connect/postgres/position.js'
import { repair } from '#src/tools/connect/postgres/repairs.js'
import { verifyTable } from '#src/tools/connect/postgres/verify.js'
import { patiently } from '#src/tools/connect/store.js'
import type { Postgres } from '../../../bench/support/postgres.js'
import { Random } from '../../../bench/support/random.js'
import { replay } from './replay.js'
import { type Step, TableModel } from './tables.js'

export interface Stage {
  readonly manager: Manager
  readonly major: number
  readonly patienceMs: number
  postgres: Postgres
  hasFailedOver: boolean
}

export class History {
  readonly seed: number
  readonly name: string
  readonly log: string[] = []
  private readonly stage: Stage
  private readonly random: Random
  /** It has no statement that may cause a gap. */
  private readonly isCalm: boolean
  private readonly tables: TableModel[]
  private readonly ownPublication: string | undefined
  private readonly publication: string
  private readonly settings: Record<string, string>
  private followedCount: number
  private isUnsafe = false
  private readonly followedFixes = new Set<string>()
  private connection: pg.Client | undefined

  constructor(stage: Stage, seed: number) {
    const random = new Random(seed)
    Object.assign(this, { stage, seed, random, name: `h${seed}`, isCalm: random.chance(0.35) })
    const options = { isCalm: this.isCalm, major: stage.major }
    this.tables = ['a', 'b', 'c'].slice(0, random.between(2, 3)).map((name) => new TableModel(name, random, options))
    this.followedCount = this.tables.length - random.below(2)
    const existing = [
      '',
      'FOR ALL TABLES',
      `FOR TABLE a`,
      ...(stage.major >= 15 ? ['FOR TABLES IN SCHEMA public'] : []),
    ]
    const generated =
      stage.major >= 18 && (this.isCalm || random.chance(0.5)) ? ', publish_generated_columns = stored' : ''
    const operations = !this.isCalm && random.chance(0.2) ? ", publish = 'insert, update'" : ''
    if (random.chance(0.3))
      this.ownPublication = `CREATE PUBLICATION theirs ${random.pick(existing)}
        WITH (publish_via_partition_root${generated}${operations})`
    this.publication = this.ownPublication ? 'theirs' : `streambus_${this.name}`
    this.settings = {
      'snapshot.part.rows': `${random.pick([2, 5, 1000])}`,
      'skipped.operations': random.pick(['t', 'none']),
      // A gap that heals itself would hide a loss in a calm history.
      'recopy.mode': this.isCalm ? 'manual' : random.pick(['auto', 'auto', 'manual']),
      'replica.identity':
        random.chance(0.25) || (this.isCalm && this.tables.some(({ key }) => key === 'index')) ? 'keep' : 'full',
      ...(this.ownPublication && { 'publication.name': 'theirs' }),
    }
  }

  async prepare(): Promise<void> {
    await this.stage.postgres.query(`CREATE DATABASE ${this.name}`)
    const creations = this.tables.map((table) => table.create(this.random.pick([0, 20, 60, 90]) + 1))
    const sql = ["CREATE TYPE mood AS ENUM ('sad', 'glad')", ...creations, this.ownPublication ?? ''].join(';')
    this.log.push(sql, JSON.stringify(this.settings))
    await this.query(sql)
  }

  async play(stepCount: number): Promise<void> {
    const { random, name } = this
    const { manager } = this.stage
    await this.configure()
    await this.interruptCopies()
    let harmCount = this.isCalm ? 0 : random.between(1, 3)
    for (let step = 0; step < stepCount; step++) {
      await delay(random.pick([0, 20, 60, 200, 600]))
      const [table, roll] = [random.pick(this.tables), random.below(100)]
      if (roll < 10) await this.run(table.harmlessDdl())
      else if (roll < 18 && harmCount-- > 0) await this.run(table.harmfulDdl(this.publication))
      else if (roll < 80) await this.run(table.write())
      else if (roll < 82) await this.command('restart', () => manager.restart(name))
      else if (roll < 85) await this.command('pause', () => manager.setTarget(name, random.pick(['PAUSED', 'STOPPED'])))
      else if (roll < 96) await this.command('resume', () => manager.setTarget(name, 'RUNNING'))
      else if (roll < 97) await this.command(`recopy ${table.name}`, () => this.askForRecopy(table))
      else await this.followAll()
    }
    await this.followAll()
    await manager.setTarget(name, 'RUNNING')
  }

  /** Call this when no more faults come. */
  async judge(): Promise<void> {
    const { stage } = this
    await this.eventually('the connector runs', () => this.followRefusal())
    await this.eventually('each table equals its topic, or has a gap', async () => {
      const named = (await this.status())?.gaps?.map(({ table }) => table) ?? []
      return (
        (await this.followRefusal()) ??
        this.differenceOf(this.tables.filter(({ name }) => !named.includes(`public.${name}`)))
      )
    })
    if (!this.ownPublication) {
      for (const { name } of this.tables)
        await this.eventually(`${name} can be updated`, () => this.refusalOf(`UPDATE ${name} SET k = k WHERE k < 3`))
    }
    if (this.isCalm && !stage.hasFailedOver) await this.expectNoTrouble()
    const healed = async () => (await this.followGaps()) ?? this.differenceOf(this.tables)
    await this.eventually('the remedies close all gaps', healed)
    const found = await this.verifyWhileWriting()
    // The last DDL may have lost nothing until these writes, so that its gap came too late for the remedies above.
    const lateGap = async () => (this.isCalm || !(await this.status())?.gapCount ? found : undefined)
    await this.eventually('verify finds no difference without a gap', lateGap, 15_000)
    await this.eventually('each table equals its topic again', healed)
  }

  async close(): Promise<void> {
    await this.connection?.end().catch(() => {})
  }

  private async query(sql: string): Promise<Record<string, any>[]> {
    if (this.connection === undefined) {
      const connection = new pg.Client(this.stage.postgres.url(this.name))
      connection.on('error', () => this.connection === connection && (this.connection = undefined))
      await connection.connect()
      this.connection = connection
    }
    const { connection } = this
    try {
      return [await connection.query(sql)].flat().at(-1).rows
    } catch (error) {
      await connection.query('ROLLBACK').catch(() => (this.connection = undefined))
      throw error
    }
  }

  /** Returns the error of a statement that fails only because of the connector's publication. */
  private async refusalOf(sql: string): Promise<string | undefined> {
    const error = await this.query(sql).then(
      () => undefined,
      (failure) => failure,
    )
    if (error === undefined) return undefined
    this.log.push(`  failed: ${error.message}`)
    if (/COMMIT|ROLLBACK|VACUUM|PUBLICATION/.test(sql) || !/^(55000|42P10|0A000|2BP01)$/.test(error.code))
      return undefined
    const without = this.query(`BEGIN; DROP PUBLICATION streambus_${this.name}; ${sql}; ROLLBACK`)
    return without.then(
      () => `${error.message}: ${error.detail}`,
      () => undefined,
    )
  }

  private async run({ sql, isUnsafe }: Step): Promise<void> {
    this.log.push(`${new Date().toISOString().slice(14, 23)} ${sql.replace(/\s+/g, ' ')}`)
    this.isUnsafe ||= isUnsafe === true
    const refusal = await this.refusalOf(sql)
    if (refusal !== undefined && !this.isUnsafe) throw new Error(`the connector has broken a statement: ${refusal}`)
  }

  private async command(what: string, act: () => Promise<unknown>): Promise<void> {
    this.log.push(`${new Date().toISOString().slice(14, 23)} -- ${what}`)
    await act()
  }

  private configure(): Promise<unknown> {
    const tables = this.tables.slice(0, this.followedCount).map(({ name }) => name)
    const url = this.stage.postgres.url(this.name)
    const config = {
      name: this.name,
      'connector.class': 'postgres',
      'database.url': url,
      tables: tables.join(),
      ...this.settings,
    }
    return this.stage.manager.configure(this.name, () => config)
  }

  private async followAll(): Promise<void> {
    if (this.followedCount === this.tables.length) return
    this.followedCount = this.tables.length
    await this.command('follow all tables', () => this.configure())
    await this.stage.manager.setTarget(this.name, 'RUNNING')
    await this.interruptCopies()
  }

  /** Writes until the first copies are done, and restarts the connector in the middle of some. */
  private async interruptCopies(): Promise<void> {
    const { manager, patienceMs } = this.stage
    let restartCount = this.random.below(3)
    for (const endMs = performance.now() + patienceMs; performance.now() < endMs; await delay(100)) {
      const trouble = await this.followRefusal()
      const { tables = [] } = (await patiently(() => manager.context.store.position<Position>(this.name))) ?? {}
      const copied = tables.find(({ copy, gaps }) => copy && !gaps)
      if (trouble !== undefined) continue
      if (copied === undefined) return
      const table = this.tables.find(({ name }) => copied.name.startsWith(name)) ?? this.tables[0]
      await this.run(this.random.chance(0.03) ? table.harmlessDdl() : table.write())
      if (copied.copy.isBegun && restartCount-- > 0) await this.command('restart', () => manager.restart(this.name))
    }
  }

  private async askForRecopy({ name }: TableModel): Promise<void> {
    const { manager } = this.stage
    const begun = (await patiently(() => manager.context.store.position<{ repair?: number }>(this.name)))?.repair
    if (begun !== undefined)
      await manager.askForRepair(this.name, { action: 'recopy', tables: [`public.${name}`] }, begun)
  }

  private async status() {
    const { store } = this.stage.manager.context
    const [stored, status] = [await store.connectors.get(this.name), await patiently(() => store.status(this.name))]
    return status?.revision === stored?.revision ? status : undefined
  }

  /** Returns why the connector doesn't run. If it has failed, this does what it says. */
  private async followRefusal(): Promise<string | undefined> {
    const { manager, hasFailedOver } = this.stage
    const status = await this.status()
    if (status?.state === 'RUNNING' || status?.state === 'GAP') return undefined
    // A fault has come between two renames of a table that the connector didn't follow yet.
    const missing = /there is no table (\w+)\. Create/.exec(status?.trace ?? '')?.[1]
    if (missing) await this.run({ sql: `ALTER TABLE ${missing}_away RENAME TO ${missing}` })
    if (status?.state !== 'FAILED') return `it is ${status?.state}: ${status?.trace}`
    const trace = status.trace!
    this.log.push(`-- failed: ${trace}`)
    if (trace.includes('--new-slot') && hasFailedOver) {
      const begun = (await patiently(() => manager.context.store.position<{ repair?: number }>(this.name)))?.repair ?? 0
      await manager.askForRepair(this.name, { action: 'recopy', tables: [], hasNewSlot: true }, begun)
    } else {
      if (this.isCalm || !trace.includes('Then restart the connector'))
        throw new Error(`the connector has failed: ${trace}`)
      for (const problem of trace.split(' Also, ')) await this.fix(problem)
      await manager.restart(this.name)
    }
    return trace
  }

  private async fix(text: string): Promise<void> {
    const topic = /streambus topic alter (\S+)/.exec(text)?.[1]
    const unlimited = { 'cleanup.policy': 'delete', 'retention.ms': '-1' }
    if (topic) return this.stage.manager.context.store.client.admin().alterTopicConfig(topic, unlimited)
    if (text.includes('set replica.identity: keep')) {
      this.settings['replica.identity'] = 'keep'
      return this.command('keep identities', () => this.configure())
    }
    const table = /(?:to|TABLE|of|table) (public\.\w+)/.exec(text)?.[1]
    const printed = /[Rr]un ((?:ALTER|VACUUM) .*?)(\.( |$)|, which)/.exec(text)?.[1]
    const index = `fix${this.log.length}`
    const away = /no table (\w+): it is called (\S+)/.exec(text)
    let sql = printed
    if (away) sql = `ALTER TABLE ${away[2]} RENAME TO ${away[1]}`
    else if (text.includes('Make the column STORED'))
      // A child that was attached keeps the column when its parent drops it.
      sql = [table.replace(/_.*/, ''), table]
        .map((one) => `ALTER TABLE ${one} DROP IF EXISTS ${/generated column (\w+)/.exec(text)![1]}`)
        .join(';')
    else if (printed?.includes('USING INDEX with'))
      sql = `CREATE UNIQUE INDEX ${index} ON ${table} (k, region); ${printed.replace(/with .*/, index)}`
    else if (printed === undefined)
      sql = `CREATE UNIQUE INDEX ${index} ON ${table} (k, region);
        ALTER TABLE ${table} REPLICA IDENTITY USING INDEX ${index}`
    await this.run({ sql, isUnsafe: true })
  }

  /** Does what each gap says. Returns one of them. */
  private async followGaps(): Promise<string | undefined> {
    const trouble = await this.followRefusal()
    const gaps = (await this.status())?.gaps ?? []
    if (trouble !== undefined || gaps.length === 0) return trouble
    for (const { reason, fix } of gaps) {
      this.log.push(`-- gap: ${reason}. ${fix ?? ''}`)
      if (fix) await this.fix(`${reason}. ${fix}`).then(() => this.followedFixes.add(fix))
    }
    // The connector pauses for nine times as long as its last recopy took, which is minutes on a busy machine.
    const position = await patiently(() => this.stage.manager.context.store.position<Position>(this.name))
    const farMs = Date.now() + this.stage.patienceMs / 4
    const late = position?.tables.filter(({ healing }) => healing?.dueMs > farMs).map(({ sqlName }) => sqlName)
    const mustAsk = (gap) => gap.repair === 'recopy' && (!gap.isAutomatic || late?.includes(gap.table))
    const tables = [...new Set(gaps.filter(mustAsk).map(({ table }) => table))]
    if (tables.length > 0) await repair(this.stage.manager, this.name, { action: 'recopy', tables }, () => {})
    return gaps[0].reason
  }

  private replayOf({ name }: TableModel) {
    const { client } = this.stage.manager.context.store
    return replay(client, `${this.name}.public.${name}`, (sql) => this.query(sql), name, this.publication)
  }

  private async differenceOf(tables: readonly TableModel[]): Promise<string | undefined> {
    for (const table of tables) {
      const { difference } = await this.replayOf(table).catch((error: Error) => ({ difference: error.message }))
      if (difference !== undefined) return `${table.name} differs in ${difference}`
    }
    return undefined
  }

  /** A gap would hide a loss here. Only a new partition's rows can be changed before they are copied. */
  private async expectNoTrouble(): Promise<void> {
    const [gap] = (await this.status())?.gaps ?? []
    // A column that came and went between two surveys may have had the name of the next one.
    if (/dropped column of that name/.test(gap?.reason) && this.log.some((line) => line.includes('DROP IF'))) return
    // A new default and a vacuum look like a rewrite, if every row has changed between the same two surveys.
    const [, name] = /^public\.(\w+) was rewritten by ALTER TABLE/.exec(gap?.reason) ?? []
    const lookAlike = [`VACUUM FULL ${name}`, `${name} ALTER n SET DEFAULT`]
    if (lookAlike.every((step) => this.log.some((line) => line.includes(step)))) return
    if (gap !== undefined) throw new Error(`a gap without a cause: ${gap.reason}`)
    if (this.log.some((line) => line.includes('-- recopy'))) return
    for (const table of this.tables) {
      if (this.log.some((line) => line.includes(`${table.name} ATTACH`))) continue
      const { disorder } = await this.replayOf(table)
      if (disorder !== undefined) throw new Error(`${table.name} has a change too many or too few: ${disorder}`)
    }
  }

  private async verifyWhileWriting(): Promise<string | undefined> {
    const table = this.random.pick(this.tables)
    let isOver = false
    const writing = async () => {
      for (; !isOver; await delay(30)) await this.run(table.write())
    }
    const keys: unknown[] = []
    const onDifference = (kind, { key, columns, inTable, inTopic }) => keys.push([kind, key, columns, inTable, inTopic])
    const verifying = this.stage.manager.withTask(this.name, (_, task) =>
      verifyTable(task, `public.${table.name}`, { onStep() {}, onDifference }),
    )
    await Promise.all([writing(), verifying.finally(() => (isOver = true))])
    return keys.length === 0 ? undefined : `${table.name}: ${JSON.stringify(keys.slice(0, 3))}`
  }

  /**
   * `objection` returns undefined once the claim holds. A new remedy restarts the wait, because a table with many gaps
   * shows their remedies one after another.
   */
  private async eventually(
    claim: string,
    objection: () => Promise<string | undefined>,
    patienceMs = this.stage.patienceMs,
  ): Promise<void> {
    for (let endMs = performance.now() + patienceMs; ; await delay(500)) {
      const fixCount = this.followedFixes.size
      const text = await objection()
      if (text === undefined) return
      if (this.followedFixes.size > fixCount) endMs = performance.now() + patienceMs
      if (performance.now() > endMs) throw new Error(`it never holds that ${claim}: ${text}`)
    }
  }
}
