/**
 * Which settings reach the brokers of `cluster local`.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { readConfig } from '#src/broker/config/load-config.js'
import { localSettingsOf } from '#src/tools/local-cluster/local-settings.js'

describe('the settings of a local cluster', () => {
  it('come from variables, unless an option overrides them', () => {
    const variables = { STREAMBUS_PORT: '9500', STREAMBUS_KAFKA_PORT: '9092', STREAMBUS_HOST: '127.0.0.1' }
    expect(localSettingsOf(readConfig(undefined, variables, { port: 9600 }))).to.deep.equal({
      config: { port: 9600, kafkaPort: 9092 },
      warnings: [],
    })
  })

  it("leave out what it can't use, and say so", () => {
    const variables = {
      STREAMBUS_BROKER_ID: '7',
      STREAMBUS_DATA_FOLDER: 'test/vectors/data-v1',
      STREAMBUS_TLS_KEY_FILE: 'key',
    }
    expect(localSettingsOf(readConfig(undefined, variables))).to.deep.equal({
      config: {},
      warnings: [
        'STREAMBUS_BROKER_ID: brokerId is ignored, because a local cluster chooses it itself',
        "STREAMBUS_DATA_FOLDER: dataFolder is ignored, because test/vectors/data-v1 is a broker's folder",
        'STREAMBUS_TLS_KEY_FILE: tlsKeyFile is ignored, because a local cluster has no TLS',
      ],
    })
  })
})
