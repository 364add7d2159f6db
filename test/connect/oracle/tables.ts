/**
 * Random tables, and the writes and DDL that an application might run on them.
 * Runs on: the test process. Touches: nothing.
 */
import type { Random } from '../../../bench/support/random.js'

const idValues = {
  int: 'K',
  bigint: 'K + 9007199254740000',
  text: "chr(65 + K % 3 * 16) || K || ' é\\'",
  uuid: 'md5(K::text)::uuid',
  'numeric(12, 2)': 'K / 4.0',
  // A copy can't continue in the order of this type.
  inet: "'10.0.0.0'::inet + K",
}
const large = (salt: number) => `(SELECT string_agg(md5(g || '${salt}'), '') FROM generate_series(1, 70) g)`

export type Kind = 'plain' | 'partitioned' | 'inherited'
type Key = 'primary' | 'index' | 'none' | 'generated' | 'deferrable' | 'on partitions'

/** A statement may fail, for example after a failover has undone an earlier one. */
export interface Step {
  readonly sql: string
  /** After it, PostgreSQL may refuse updates of a published table. */
  readonly isUnsafe?: boolean
}

export class TableModel {
  readonly name: string
  readonly kind: Kind
  readonly key: Key
  readonly isFull: boolean
  private readonly random: Random
  private readonly idType: keyof typeof idValues
  private readonly generated: '' | 'STORED' | 'VIRTUAL'
  private readonly hasFullPartitions: boolean
  private readonly isVacuumed: boolean
  /** Regions 0 and 1 have partitions or children from the start. */
  private regions = [0, 1]
  private nextRegion = 2
  private nextK = 1
  private nextColumn = 0

  /** A calm table has a shape that the connector must follow without a gap. */
  constructor(name: string, random: Random, { isCalm, major }: { isCalm: boolean; major: number }) {
    this.name = name
    this.random = random
    this.kind = random.pick(['plain', 'plain', 'partitioned', 'partitioned', 'inherited'])
    const odd: Key[] = isCalm
      ? []
      : ['generated', 'deferrable', this.kind === 'partitioned' ? 'on partitions' : 'index']
    const keyless: Key[] = isCalm && this.kind === 'partitioned' ? [] : ['none']
    this.key = random.pick<Key>(['primary', 'primary', 'primary', 'primary', ...keyless, ...odd])
    if (this.kind === 'plain' && random.chance(0.15)) this.key = 'index'
    this.isFull = this.key === 'none' || (this.key !== 'index' && random.chance(0.35))
    this.hasFullPartitions = this.isFull ? isCalm || random.chance(0.7) : random.chance(0.15)
    this.isVacuumed = this.kind === 'plain' && random.chance(0.4)
    this.idType = random.pick(Object.keys(idValues) as (keyof typeof idValues)[])
    this.generated = random.pick(['', 'STORED', major >= 18 && !isCalm ? 'VIRTUAL' : ''])
    if (this.key === 'generated') this.generated = 'STORED'
  }

  create(rowCount: number): string {
    const { name, kind, key } = this
    const generated = this.generated && `, twice int NOT NULL GENERATED ALWAYS AS (2 * k) ${this.generated}`
    const columns = `id ${this.idType} NOT NULL, region int NOT NULL, k int NOT NULL, n int, note text, big text,
      price numeric(10, 2), at timestamp(3), mood mood${generated}`
    return [
      `CREATE TABLE ${name} (${columns}) ${kind === 'partitioned' ? 'PARTITION BY LIST (region)' : ''}`,
      `ALTER TABLE ${name} ALTER big SET STORAGE EXTERNAL`,
      key === 'on partitions' ? '' : this.keySql(name),
      this.isFull ? `ALTER TABLE ${name} REPLICA IDENTITY FULL` : '',
      ...(kind === 'plain' ? [] : this.regions.map((region) => this.newMember(region))),
      this.insert(rowCount),
    ].join(';')
  }

  write(): Step {
    const { name, random } = this
    const some = `k % ${random.between(2, 9)} = ${random.below(2)}`
    const one = `k = ${random.below(this.nextK)}`
    const writes = [
      () => this.insert(random.between(1, 4)),
      () => this.insert(random.between(1, 4)),
      () => `UPDATE ${name} SET n = coalesce(n, 0) + 1 WHERE ${some}`,
      () => `UPDATE ${name} SET note = NULL, price = price + 0.01, mood = NULL WHERE ${one}`,
      () => `UPDATE ${name} SET big = ${large(random.below(99))} WHERE ${one}`,
      () => `UPDATE ${name} SET id = ${this.idOf(`${this.nextK}`)}, k = ${this.nextK++} WHERE ${one}`,
      () => `UPDATE ${name} SET region = ${random.pick(this.regions)} WHERE ${one}`,
      () => `DELETE FROM ${name} WHERE k % 17 = ${random.below(17)}`,
    ]
    const sql = Array.from({ length: random.between(1, 3) }, () => random.pick(writes)()).join(';')
    return { sql: random.chance(0.05) ? `BEGIN; ${sql}; ROLLBACK` : sql }
  }

  /** DDL after which the topic must still equal the table, with no gap. */
  harmlessDdl(): Step {
    const { name, random, kind } = this
    const column = `x${this.nextColumn++}`
    const steps = [
      // A new column and a rewrite between two surveys look like a column with a volatile default.
      () =>
        this.isVacuumed
          ? `VACUUM FULL ${name}`
          : `ALTER TABLE ${name} ADD ${column} int; UPDATE ${name} SET ${column} = k WHERE k % 3 = 0`,
      () => `ALTER TABLE ${name} DROP IF EXISTS x${random.below(this.nextColumn)}`,
      () => `ALTER TABLE ${name} ALTER n SET DEFAULT 7; CREATE INDEX ON ${name} (n)`,
      () => `ALTER TYPE mood ADD VALUE '${name}${column}'`,
      () => `ANALYZE ${name}`,
      ...(kind === 'plain' ? [] : [() => this.grow(this.newMember), () => this.grow(this.attached)]),
      ...(kind === 'plain' ? [] : [() => this.grow(this.attached)]),
    ]
    return { sql: random.pick(steps)() }
  }

  harmfulDdl(publication: string): Step {
    const { name, random, kind } = this
    const [alter, member] = [`ALTER TABLE ${name}`, `${name}_${random.pick(this.regions)}`]
    const around = (first: string, second: string) => `${first}; COMMIT; ${this.write().sql}; COMMIT; ${second}`
    const pub = `ALTER PUBLICATION ${publication}`
    const anyTable = [
      () => `${alter} ADD x${this.nextColumn++} int DEFAULT 5`,
      () => `${alter} ADD x${this.nextColumn++} serial`,
      () => `${alter} ALTER price TYPE numeric(14, ${random.between(3, 5)})`,
      () => `${alter} ALTER at TYPE timestamp(6)`,
      () => `${alter} ALTER n TYPE int USING n + 100`,
      () => `${alter} ALTER n TYPE bigint`,
      () => `${alter} DROP note; ${alter} ADD note text`,
      () => `${alter} RENAME note TO spare; ${alter} RENAME big TO note; ${alter} RENAME spare TO big`,
      () => `${alter} RENAME x${random.below(this.nextColumn + 1)} TO x${++this.nextColumn}`,
      () => `${alter} RENAME at TO moment; UPDATE ${name} SET n = 1 WHERE k < 9; ${alter} RENAME moment TO at`,
      () => `${alter} ALTER twice DROP EXPRESSION; ${alter} ALTER twice SET DEFAULT 0`,
      () => "ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'",
      () => `TRUNCATE ${name}; ${this.insert(3)}`,
      () => `VACUUM FULL ${name}`,
      () => `${alter} REPLICA IDENTITY FULL`,
      () => `CREATE UNIQUE INDEX ${name}_k ON ${name} (k, region); ${alter} REPLICA IDENTITY USING INDEX ${name}_k`,
      () => `${alter} DROP CONSTRAINT ${name}_pkey, ADD PRIMARY KEY (region, k)`,
      () =>
        `${alter} RENAME TO ${name}_away; COMMIT; UPDATE ${name}_away SET n = 3;
          ALTER TABLE ${name}_away RENAME TO ${name}`,
      () => around(`${pub} DROP TABLE ONLY ${name}`, `${pub} ADD TABLE ONLY ${name}`),
      () => around(`${pub} SET (publish = 'insert')`, `${pub} SET (publish = 'insert, update, delete, truncate')`),
      () => `${pub} SET (publish = 'insert, update')`,
      () => `${pub} DROP TABLE ONLY ${name}`,
      () => `DROP TABLE ${name} CASCADE; ${this.create(5)}`,
    ]
    const leave =
      kind === 'partitioned' ? `${alter} DETACH PARTITION ${member}` : `ALTER TABLE ${member} NO INHERIT ${name}`
    const members = [
      () => leave,
      () => `DROP TABLE ${member}`,
      () => `TRUNCATE ${member}`,
      () => `${leave}; UPDATE ${member} SET n = 9; DELETE FROM ${member} WHERE k % 2 = 0; ${this.join(member)}`,
      () => `${this.grow(this.newMember)}; COMMIT; DROP TABLE ${name}_${this.regions.pop()}`,
      () => `ALTER TABLE ${member} RENAME TO ${member}_old`,
      () => `${this.grow(this.newMember)}; TRUNCATE ${name}_${this.regions.at(-1)}`,
    ]
    const swap = `CREATE TABLE fresh (LIKE ${name} INCLUDING ALL); ALTER TABLE fresh REPLICA IDENTITY FULL;
      INSERT INTO fresh (id, region, k, n) SELECT id, region, k, n FROM ${name} WHERE k % 2 = 0;
      ${alter} RENAME TO ${name}_old${this.nextColumn++}; ALTER TABLE fresh RENAME TO ${name}`
    const plain = [() => swap, () => around(`${alter} SET UNLOGGED`, `${alter} SET LOGGED`)]
    const unsafe = [
      `${alter} DROP CONSTRAINT ${name}_pkey`,
      `ALTER TABLE ${kind === 'plain' ? name : member} REPLICA IDENTITY NOTHING`,
      `${alter} ADD x${this.nextColumn++} int GENERATED ALWAYS AS (k + 1) ${this.generated || 'STORED'}`,
    ]
    if (random.chance(0.12)) return { sql: random.pick(unsafe), isUnsafe: true }
    const sql = random.pick(random.chance(0.35) ? (kind === 'plain' ? plain : members) : anyTable)()
    // A new table or identity may have a virtual column, or no key.
    return { sql, isUnsafe: /IDENTITY FULL|CREATE TABLE/.test(sql) }
  }

  private idOf(k: string): string {
    return `(${idValues[this.idType].replaceAll('K', k)})`
  }

  private keySql(name: string): string {
    const primary = `ALTER TABLE ${name} ADD PRIMARY KEY`
    if (this.key === 'none') return ''
    if (this.key === 'generated') return `${primary} (region, twice)`
    if (this.key === 'deferrable') return `${primary} (id, region) DEFERRABLE`
    if (this.key !== 'index') return `${primary} ${this.kind === 'partitioned' ? '(region, id)' : '(id)'}`
    return `CREATE UNIQUE INDEX ${name}_id ON ${name} (id, region);
      ALTER TABLE ${name} REPLICA IDENTITY USING INDEX ${name}_id`
  }

  /** The children of one parent get the same ids. */
  private insert(count: number, target?: string, region?: number): string {
    const [first, regions] = [this.nextK, region === undefined ? this.regions : [region]]
    this.nextK += count
    const children = this.kind === 'inherited' && target === undefined
    const targets = children ? [this.name, `${this.name}_${this.random.pick(regions)}`] : [target ?? this.name]
    const values = `${this.idOf('g')}, (ARRAY[${regions}])[1 + g % ${regions.length}], g, g % 5, E'a\\t"' || g,
      CASE WHEN g % 7 = 0 THEN ${large(first)} END, g * 1.25, '2030-01-01'::timestamp + g * interval '1.5 s',
      (enum_range(NULL::mood))[1]`
    return targets
      .map(
        (one) => `INSERT INTO ${one} (id, region, k, n, note, big, price, at, mood)
          SELECT ${values} FROM generate_series(${first}, ${this.nextK - 1}) g`,
      )
      .join(';')
  }

  private grow(make: (region: number) => string): string {
    this.regions = [...this.regions, this.nextRegion++]
    const region = this.regions.at(-1)!
    return `${make.call(this, region)}; ${this.insert(2, `${this.name}_${region}`, region)}`
  }

  private identitySql(member: string): string {
    const isFull = this.kind === 'inherited' ? this.isFull : this.hasFullPartitions
    const hasOwnKey = this.kind === 'inherited' || this.key === 'on partitions'
    return `${hasOwnKey ? this.keySql(member) : ''}; ${isFull ? `ALTER TABLE ${member} REPLICA IDENTITY FULL` : ''}`
  }

  private newMember(region: number): string {
    const member = `${this.name}_${region}`
    const how =
      this.kind === 'inherited' ? `() INHERITS (${this.name})` : `PARTITION OF ${this.name} FOR VALUES IN (${region})`
    return `CREATE TABLE ${member} ${how}; ${this.identitySql(member)}`
  }

  private attached(region: number): string {
    const member = `${this.name}_${region}`
    return `CREATE TABLE ${member} (LIKE ${this.name} INCLUDING GENERATED INCLUDING STORAGE INCLUDING DEFAULTS);
      ${this.identitySql(member)}; ${this.insert(6, member, region)}; ${this.join(member)}`
  }

  private join(member: string): string {
    if (this.kind === 'inherited') return `ALTER TABLE ${member} INHERIT ${this.name}`
    return `ALTER TABLE ${this.name} ATTACH PARTITION ${member} FOR VALUES IN (${member.split('_')[1]})`
  }
}
