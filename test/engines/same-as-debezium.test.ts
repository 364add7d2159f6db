/**
 * `streambus connect` and Debezium follow the same tables, and must write the same keys, headers, rows and operations.
 * Runs on: the test process with a broker, PostgreSQL, a worker, a JVM.
 */
import { expect } from 'chai'
import type { ConsumedRecord } from '#src/index.js'
import { Postgres } from '../../bench/support/postgres.js'
import { followNew, TestWorker } from '../connect/workers.js'
import { type KafkaBrokers, oneBroker } from '../kafka/brokers.js'
import { skipWithout } from '../kafka/program.js'
import { startDebezium } from './debezium.js'
import { untilCount } from './under-load.js'

const uuid = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'
const moments = ['2024-02-29 12:34:56.789012', '1969-12-31 23:59:59.5', '9999-12-31 00:00:00', 'infinity', '-infinity']
const samples: Record<string, string[]> = {
  bool: ['t', 'f'],
  int2: ['-32768'],
  int4: ['2147483647'],
  int8: ['9223372036854775807', '-9007199254740993'],
  oid: ['4294967295'],
  float4: ['1.1', 'NaN', '3e38'],
  float8: ['0.30000000000000004', '-Infinity', '1e-300', '5'],
  'numeric(12,2)': ['12.5', '-1.28', '1.28', '0', 'NaN'],
  'numeric(5)': ['-129', '255'],
  numeric: ['123456789012345678901234567890.123', '-0.0010', '100', 'NaN', 'Infinity'],
  money: ['1234.56', '-0.05'],
  text: ['', 'a"b\\c\n\té😀', '\\N'],
  'varchar(9)': ['abc'],
  'char(4)': ['ab'],
  citext: ['Ab'],
  bytea: ['\\x00ff10', ''],
  'bit(1)': ['1', '0'],
  'bit(12)': ['101000000011', '000000000001', '000000000000'],
  varbit: ['101', '100000000', '0'],
  date: ['2024-02-29', '1969-12-31', '0001-01-01', '0044-03-15 BC', 'infinity'],
  time: ['12:34:56.789012', '00:00', '24:00'],
  'time(3)': ['12:34:56.789'],
  timetz: ['12:34:56.78+05:30', '23:00:00-02'],
  timestamp: moments,
  'timestamp(0)': moments,
  'timestamp(3)': moments,
  timestamptz: moments,
  'timestamptz(0)': moments,
  'timestamptz(3)': moments,
  interval: ['1 year 2 mons 3 days 04:05:06.789', '-1 day 00:00:01', '0', '-00:00:00.5'],
  uuid: [uuid],
  json: ['{"a":  1}'],
  jsonb: ['{"b":[1,null]}', 'null'],
  xml: ['<a>b</a>'],
  hstore: ['a=>"x\\"y", b=>NULL', ''],
  inet: ['127.0.0.1'],
  cidr: ['127.0.0.0/8'],
  macaddr: ['08:00:2b:01:02:03'],
  ltree: ['a.b'],
  point: ['(1.5,-2)'],
  int4range: ['[1,5)', 'empty'],
  daterange: ['[2020-01-01,)'],
  numrange: ['(1.5,2]'],
  mood: ['glad'],
  price: ['9.99'],
  'int4[]': ['{1,NULL,3}', '{}'],
  'text[]': ['{"a,b","","NULL",NULL,"q\\"{"}'],
  'bool[]': ['{t,f}'],
  'float8[]': ['{1.5}'],
  'uuid[]': [`{${uuid}}`],
  'numeric(6,2)[]': ['{1.5}'],
  'date[]': ['{2020-01-01}'],
  'timestamp[]': [`{${moments[0]}}`],
  'timestamptz[]': [`{${moments[0]}}`],
  'jsonb[]': ['{"[1]"}'],
  'mood[]': ['{glad,sad}'],
}

function insertSamples(firstId: number): string {
  const row = (index: number) =>
    Object.values(samples).map((values) => (index in values ? `'${values[index]}'` : 'NULL'))
  const rows = [0, 1, 2, 3, 4, 5].map((index) => `(${firstId + index}, ${row(index).join()})`)
  return `INSERT INTO types VALUES ${rows.join()};`
}

const tables = ['types', 'pairs', 'large', 'whole', 'keyless', 'required', 'last']
const large = `SELECT 1, 0, string_agg(md5(n::text), ''), string_agg(sha256(n::text::bytea), ''),
  jsonb_agg(md5(n::text)), array_agg(md5(n::text)), array_agg(hashint4(n)) FROM generate_series(1, 1000) n`
const schema = `CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE EXTENSION ltree;
  CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE DOMAIN price AS numeric(8,2);
  CREATE TABLE types (id int PRIMARY KEY, ${Object.keys(samples)
    .map((type) => `"${type}" ${type}`)
    .join()});
  CREATE TABLE pairs (a int, "B b" text, note text, PRIMARY KEY ("B b", a));
  CREATE TABLE large (id int PRIMARY KEY, n int, t text, b bytea, j jsonb, ts text[], ns int[]);
  CREATE TABLE whole (LIKE large INCLUDING ALL); ALTER TABLE whole REPLICA IDENTITY FULL;
  CREATE TABLE keyless (n int); ALTER TABLE keyless REPLICA IDENTITY FULL;
  CREATE TABLE required (id int PRIMARY KEY, n int NOT NULL, t text NOT NULL, d int DEFAULT 5);
  CREATE TABLE last (id int PRIMARY KEY);
  ${insertSamples(0)} INSERT INTO pairs VALUES (1, 'x', 'a'); INSERT INTO last VALUES (1)`
const changes = `${insertSamples(10)} UPDATE types SET int2 = 1 WHERE id = 0; DELETE FROM types WHERE id = 1;
  UPDATE pairs SET note = 'b'; UPDATE pairs SET a = 2; TRUNCATE pairs;
  INSERT INTO large ${large}; UPDATE large SET n = 1;
  INSERT INTO whole ${large}; UPDATE whole SET n = 1; UPDATE whole SET id = 2; DELETE FROM whole;
  INSERT INTO keyless VALUES (1); UPDATE keyless SET n = 2; DELETE FROM keyless;
  INSERT INTO required VALUES (1, 2, 'x', NULL); DELETE FROM required; INSERT INTO last VALUES (2)`

const likeDebezium = { 'value.encoding': 'debezium', 'replica.identity': 'keep', 'recopy.mode': 'manual' }

/** docs/reference/connectors.md explains each. */
const knownDifferences = [
  'types 3 after.date: -735160, Debezium -703383',
  'types 4 after.date: 2147483647, Debezium -622191234',
  'types 10 after.date: 2147483647, Debezium -2147472692',
  ...['t', 'b', 'j', 'ts', 'ns'].map((column) => `large 1 after.${column}: as inserted, Debezium a placeholder`),
  'keyless 3 key: undefined, Debezium null',
  'keyless 3 headers: undefined, Debezium []',
  'required 0 after.d: null, Debezium 5',
  'required 1 before.n: null, Debezium 0',
  'required 1 before.t: null, Debezium ""',
  'required 1 before.d: null, Debezium 5',
]

/** Everything that is compared, by its path. Long integers keep their digits. */
function factsOf(records: ConsumedRecord[]): Map<string, string> {
  return new Map(
    records.flatMap((record, index) => {
      const { op, before, after, source } = JSON.parse(
        record.text()?.replace(/(?<=":)-?\d{16,}(?=[,}])/g, '"$&n"') ?? '{}',
      )
      const headers = record.toJSON().headers.filter(([name]) => name.endsWith('key'))
      const origin = source && [
        source.db,
        source.schema,
        source.table,
        op !== 'r' && [source.txId, source.lsn, source.ts_us],
      ]
      const fields = Object.entries({ before, after }).flatMap(([side, row]) =>
        row ? Object.entries(row).map(([column, value]) => [`${side}.${column}`, value]) : [[side, row]],
      )
      return [...Object.entries({ key: record.keyText(), op, headers, origin }), ...fields].map(([path, value]) => [
        `${index} ${path}`,
        JSON.stringify(value),
      ])
    }),
  )
}

describe('streambus connect beside Debezium', () => {
  let broker: KafkaBrokers
  let postgres: Postgres

  beforeEach(async function () {
    skipWithout(this, 'java', 'mvn')
    postgres = await Postgres.create()
    broker = await oneBroker()
  })
  afterEach(() => Promise.all([broker?.close(), postgres?.close()]))

  for (const mode of ['precise', 'string', 'double']) {
    it(`writes the same for ${Object.keys(samples).length} column types, with ${mode} decimals`, async () => {
      await postgres.query(schema)
      const followAll = (prefix: string) =>
        Promise.all(tables.map((table) => followNew(broker.client, `${prefix}.public.${table}`)))
      const [ours, theirs] = [await followAll('ours'), await followAll('shop')]
      const shared = { 'decimal.handling.mode': mode, 'skipped.operations': mode === 'precise' ? 't' : 'none' }
      const worker = new TestWorker(broker.server, {
        ours: { 'connector.class': 'postgres', 'database.url': postgres.url(), tables, ...shared, ...likeDebezium },
      })
      const settings = { 'table.include.list': 'public.*', ...shared }
      // Stored topics have the encoding of 3.6. Version 3.8 writes other numbers for infinite timestamps.
      const versions = ['-Ddebezium.version=3.6.0.Final', '-Dkafka.version=4.3.1']
      const debezium = await startDebezium(broker.bootstrap, postgres, settings, ...versions)
      const untilLast = (count: number) =>
        Promise.all([untilCount(worker, ours.at(-1)!, count), untilCount(debezium, theirs.at(-1)!, count)])
      await untilLast(1)
      await debezium.until(
        'both stream',
        async () => (await postgres.query("SELECT FROM pg_stat_replication WHERE state = 'streaming'")).length === 2,
      )
      await postgres.query(changes)
      await untilLast(2)
      // Once a later transaction has arrived, the one before it is visible in all topics.
      await postgres.query('INSERT INTO last VALUES (3)')
      await untilLast(3)
      const differences = tables.flatMap((table, index) => {
        const [our, their] = [factsOf(ours[index]!), factsOf(theirs[index]!)]
        expect(their.size, table).to.be.greaterThan(0)
        const paths = [...new Set([...our.keys(), ...their.keys()])].filter((path) => our.get(path) !== their.get(path))
        const isPlaceholder = (path: string) =>
          table === 'large' && our.get(path) === their.get(path.replace(/^1/, '0')) && their.get(path).length < 120
        return paths.map((path) =>
          isPlaceholder(path)
            ? `${table} ${path}: as inserted, Debezium a placeholder`
            : `${table} ${path}: ${our.get(path)?.slice(0, 99)}, Debezium ${their.get(path)?.slice(0, 99)}`,
        )
      })
      expect(differences).to.deep.equal(knownDifferences)
    })
  }
})
