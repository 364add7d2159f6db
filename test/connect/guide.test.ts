/**
 * docs/using/connect.md runs as printed.
 * Runs on: the test process, a broker, PostgreSQL, shells.
 */
import { expect } from 'chai'
import { freePort } from '#src/tools/bench/free-port.js'
import { Postgres } from '../../bench/support/postgres.js'
import { blocksOf } from '../docs/page-blocks.js'
import { PageRoom } from '../docs/page-room.js'
import { until } from '../support/until.js'
import { readText } from '../tidy/source-tree.js'
import { skipWithoutPostgres } from './stage.js'
import { Endpoint } from './workers.js'

describe('the guide to connectors', () => {
  const page = readText('docs/using/connect.md')

  it('runs as printed', async function () {
    skipWithoutPostgres(this)
    const [room, postgres, endpoint] = await Promise.all([PageRoom.open(), Postgres.create(), new Endpoint().start()])
    try {
      await room.startBroker()
      await room.run(`export DATABASE_URL=${postgres.url()} WEBHOOK_URL=${endpoint.url}`)
      let printed = ''
      for (const { language, text } of blocksOf('', page.replaceAll('8083', `${await freePort()}`))) {
        if (language !== 'sh') continue
        const { exitCode, stdout, stderr } = await room.run(text)
        expect(exitCode, text + stderr).to.equal(0)
        printed += stdout
      }
      expect(printed)
        .to.contain(/^\{"before".*"source":/m.exec(page)![0])
        .and.contain('"state":"RUNNING"')
      expect(await until(() => endpoint.accepted[0])).to.equal('{"type":"order.refunded"}')
      expect(
        await postgres.query('SELECT 1 FROM pg_replication_slots UNION SELECT 1 FROM pg_publication'),
      ).to.deep.equal([])
    } finally {
      endpoint.close()
      await Promise.all([room.close(), postgres.close()])
    }
  })
})
