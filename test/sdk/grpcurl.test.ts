/**
 * Runs the guide's commands with grpcurl, which knows the API only from reflection.
 * Runs on: the test process, with a broker in it.
 */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { followedBy } from '../../bench/support/followed-by.js'
import { blocksOf } from '../docs/page-blocks.js'
import { cacheFolder } from '../support/download-cache.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { readText } from '../tidy/source-tree.js'

const run = promisify(execFile)

describe('grpcurl (together)', () => {
  it("runs the guide's commands", async function () {
    this.timeout(600_000)
    const grpcurl = 'github.com/fullstorydev/grpcurl/cmd/grpcurl@v1.9.3'
    const GOBIN = cacheFolder('grpcurl', grpcurl)
    const env = { ...process.env, GOBIN, PATH: `${GOBIN}:${process.env['PATH']}` }
    await run('sh', ['-c', `command -v grpcurl || go install ${grpcurl}`], { env })
    const { broker } = await KafkaFixture.start({ kafkaPort: -1, grpcPort: 0 })
    const script = blocksOf('', readText('docs/using/grpc.md'))[0]!.text.replaceAll(
      'localhost:10400',
      broker.grpcAddress,
    )
    const { stdout } = await followedBy(run('sh', ['-ec', script], { env }), () => broker.close())
    for (const text of ['streambus.v1.KeyService', '"status": "SERVING"', '"value": "dGVh"'])
      expect(stdout).to.contain(text)
  })
})
