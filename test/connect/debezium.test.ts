/**
 * Debezium's files get the names to use, and no password is quoted.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { problemsOf } from '#src/tools/connect/check-config.js'
import { configsOf } from '#src/tools/connect/config-file.js'

describe("a configuration of Debezium's", () => {
  const config = {
    ...JSON.parse(readFileSync('examples/kafka/debezium/connector.json', 'utf8')),
    'database.password': 'p4ss: {',
  }
  const { 'connector.class': className, ...rest } = config
  const files = {
    'a registration': { name: 'shop', config },
    'the body of a PUT': config,
    "Strimzi's resource": { kind: 'KafkaConnector', spec: { class: className, config: rest } },
    'an entry of our file': { connectors: { shop: config } },
    properties: Object.entries(config)
      .map((entry) => entry.join('='))
      .join('\r\n'),
  }
  for (const [what, file] of Object.entries(files)) {
    it(`is refused with the names to use, as ${what}`, () => {
      expect(() => configsOf(typeof file === 'string' ? file : JSON.stringify(file), 'file'))
        .to.throw()
        .with.property('message')
        .that.contains('database.password, database.dbname: put it into database.url')
        .and.contains('table.include.list: use tables')
        .and.does.not.contain('p4ss')
    })
  }

  it('gets the name for each key that is left under our class', () => {
    const problems = problemsOf({ ...config, 'connector.class': 'postgres' }, { configs: [], variables: [], hosts: [] })
    expect(problems.get('database.hostname')).to.contain('database.url')
    expect(problems.get('table.include.list')).to.contain('use tables')
  })
})
