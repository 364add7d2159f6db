/**
 * Follows what `restore --topics` prints.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, tiered } from '../../support/archive-fixture.js'
import { cliOnPty, whyNoPty } from '../../support/pty.js'
import { until } from '../../support/until.js'
import {
  addressOf,
  configsOf,
  damage,
  filled,
  follow,
  interruptAt,
  range,
  restoredBy,
  type,
  typeUntil,
  valuesOf,
} from './operator.js'

describe('the remedies of a restore by name', () => {
  const stage = new ArchiveStage()
  const archive = `${stage.folder}/one-archive`
  let one: ArchivedBroker

  before(async () => void (one = await stage.start('one')))
  after(() => stage.close())

  it('lead past a name that is taken', async () => {
    await filled(one, 'taken', 4, { 'retention.ms': '-1' })
    const { number } = await one.point()
    await one.write('taken', 4, 3)
    await one.admin.alterTopicConfig('taken', { 'retention.ms': '86400000' })
    const said = await type(one, `restore --topics taken --at ${number}`, 1)
    expect(await valuesOf(one, restoredBy(await follow('To restore beside it', said)))).to.deep.equal(range(4))
    const other = await follow(
      'Choose a free name',
      await type(one, `restore --topics taken --at ${number} --as taken-at-${number}`, 1),
    )
    expect(restoredBy(other)).to.equal(`taken-at-${number}-2`)
    expect(other.text).to.include('The topic taken keeps those').and.not.include('To get those too')
    const replaced = await follow('To delete it first', said)
    expect(replaced.text)
      .to.match(/taken +retention.ms +86400000 +-1/)
      .and.include('a point keeps its 7 records')
      .and.include('has 3 newer records')
    expect([await valuesOf(one, 'taken'), configsOf(one, 'taken')]).to.deep.equal([range(4), { 'retention.ms': '-1' }])
    expect(await valuesOf(one, restoredBy(await follow('If you need them', replaced)))).to.deep.equal(range(7))
  })

  it('lead to the point before records were deleted, and an empty restore needs consent', async () => {
    await filled(one, 'trimmed', 40)
    await one.point()
    const deleted = await type(one, 'topic delete-records trimmed --before latest --yes')
    expect(await valuesOf(one, restoredBy(await follow('to get a copy with', deleted)))).to.deep.equal(range(40))
    const said = await type(one, 'restore --topics trimmed --as back', 1)
    await follow('Another point has more', said)
    expect(await valuesOf(one, 'back')).to.deep.equal(range(40))
    const asked = await type(one, `restore --topics trimmed --as empty --at ${(await one.point()).number}`, 2)
    const { text } = await follow('…, add --yes', asked, { adding: '--yes' })
    expect(text).to.include('created topic empty without records').and.not.include('restored')
    await follow('To go back to that one', await type(one, 'topic undelete trimmed', 1))
    expect(await valuesOf(one, 'trimmed')).to.deep.equal(range(40))
    await one.point()
    await one.admin.deleteRecords('trimmed', 0, 'latest')
  })

  it('use no offset of an earlier topic of the name again', async () => {
    await filled(one, 'twice', 10)
    const { number } = await one.point()
    await one.write('twice', 10, 20)
    await one.admin.deleteTopic('twice')
    await filled(one, 'twice', 2)
    await type(one, `restore --topics twice --at ${number} --replace --yes`)
    expect(await one.end('twice')).to.equal(30)
  })

  it('count only committed records', async () => {
    await one.admin.createTopic({ name: 'bank' })
    const producer = one.client.producer({ transactionalId: 'teller' })
    await producer.transaction((tx) => tx.send({ topic: 'bank', value: '0' }))
    await producer
      .transaction((tx) => tx.send({ topic: 'bank', value: '1' }).then(() => Promise.reject(new Error('abort'))))
      .catch(() => undefined)
    expect((await type(one, 'restore --topics bank --as bank-copy')).text).to.match(
      /, with 1 record\n(restoring: .*\n)*$/,
    )
  })

  it('say what backup.enable=false costs', async () => {
    await filled(one, 'notes', 10)
    await type(one, 'backup keep early')
    await one.admin.alterTopicConfig('notes', { 'backup.enable': 'false' })
    await one.write('notes', 10, 50)
    const asked = await type(one, 'restore --topics notes --at early --replace', 2)
    expect(asked.text).to.include('is deleted for good')
    expect(await valuesOf(one, restoredBy(await follow('To keep them, run', asked)))).to.deep.equal(range(10))
    expect(await valuesOf(one, 'notes')).to.deep.equal(range(60))
    expect((await type(one, 'backup list')).text).to.match(/TOPIC LEFT OUT.*\nnotes/)
    const said = await type(one, 'topic delete notes --yes')
    expect(said.text).to.include('warning: topic notes has backup.enable=false').and.include('only 10 older records')
    expect((await follow('back from the backup:', said)).text).to.include(
      'got backup.enable=false. No point has the records',
    )
  })

  it('keep or let go what retention would delete, for that topic alone', async () => {
    await filled(one, 'lasting', 3, { 'retention.ms': '86400000' })
    await filled(one, 'brief', 3, tiered)
    await one.tier('brief', 3)
    await one.admin.alterTopicConfig('brief', { 'retention.ms': '6000' })
    await Promise.all(['brief', 'lasting'].map((name) => one.admin.deleteTopic(name)))
    const said = await typeUntil(one, 'restore --topics brief,lasting --replace', 'would soon delete 100 %')
    await follow('To keep the records', said)
    expect([await valuesOf(one, 'brief'), configsOf(one, 'lasting')]).to.deep.equal([
      range(3),
      { 'retention.ms': '86400000' },
    ])
    await follow('To let them go', said)
    expect([await valuesOf(one, 'lasting'), configsOf(one, 'brief')]).to.deep.equal([
      range(3),
      { ...tiered, 'retention.ms': '6000' },
    ])
    expect((await type(one, 'restore --topics lasting --as other --config lsting:retention.ms=1', 1)).text).to.include(
      'names no topic of this restore',
    )
  })

  it('lead to a point that has the topic', async () => {
    const { number } = await one.point()
    await filled(one, 'young', 6)
    await follow('has it, with', await type(one, `restore --topics young --at ${number} --as young-copy`, 1))
    expect(await valuesOf(one, 'young-copy')).to.deep.equal(range(6))
    for (const [line, list] of [
      ['--topics yuong', (said) => follow('shows the deleted topics', said)],
      ['--topics young --at 2020-01-01', (said) => follow('Choose a later time', said)],
      ['--topics young --at 99999', (said) => follow('Choose one that', said)],
    ] as const) {
      expect((await list(await type(one, `restore ${line}`, 1))).text).to.match(/^POINT +TIME/)
    }
    const listed = await type(one, 'backup list')
    const time = /^\d+ +(\S+ \S+ \S+)/m.exec(listed.text)![1]
    await follow('--at TIME finds the others', listed, {
      instead: `--server ${addressOf(one)} backup verify --at '${time}'`,
    })
  })

  it('correct options that do not fit', async () => {
    const server = `--server ${addressOf(one)}`
    const bare = await type(one, 'restore --as young-2', 2)
    await follow('Use --topics A,B', bare, { adding: '--topics young' })
    await follow('Name it with --topics', await type(one, 'restore --all --as young-3', 2), {
      instead: `${server} restore --topics young --as young-3`,
    })
    await follow('To delete existing topics', await type(one, 'restore --topics young-3 --force', 2), {
      instead: `${server} restore --topics young-3 --replace`,
    })
    expect([await valuesOf(one, 'young-2'), await valuesOf(one, 'young-3')]).to.deep.equal([range(6), range(6)])
  })

  it('check the tiered records that stay in the archive, and name those that a reader misses', async () => {
    await one.admin.createTopic({ name: 'clicks', configs: tiered })
    await one.write('clicks', 0, 200, 1000, (number) => ({ key: `click-${number}` }))
    await one.tier('clicks', 100)
    const said = await type(one, 'restore --topics clicks --as clicks-copy')
    expect((await follow('stay in the archive, unread', said)).text).to.include('is intact')
    const repair = damage(archive, 'click-0')
    const reading = valuesOf(one, 'clicks')
    const status = await typeUntil(one, 'backup status', 'has to wait')
    expect((await follow('names its offsets', status, { exitCode: 1 })).text).to.include('clicks-0: ')
    repair()
    expect(await reading).to.deep.equal(range(200))
    await type(one, 'backup verify')
  })

  it('wait for a restore, or give it up', async () => {
    await one.admin.createTopic({ name: 'frail' })
    await one.write('frail', 0, 1, 0, () => ({ key: 'a frail record' }))
    await one.point()
    const repair = damage(archive, 'a frail record')
    const stuck = await type(one, 'restore --topics frail --replace --yes', 130, interruptAt('as it is with'))
    await follow('as it is with', stuck)
    expect(await valuesOf(one, 'frail')).to.deep.equal([0])

    let isWatching = false
    const watching = type(one, 'restore --topics frail --as dropped', 1, {
      onOutput: (_out, err) => void (err.includes("can't be filled") && (isWatching = true)),
    })
    await until(() => isWatching)
    await follow('or give it up with', await type(one, 'restore --topics frail --as other', 1))
    expect((await follow('shows any problems', await watching)).text).to.include('the last whole point is')
    expect(configsOf(one, 'dropped')).to.equal(undefined)

    const begun = await type(one, 'restore --topics frail --as mended --no-wait')
    const busy = await type(one, 'backup forget --before 0s --yes', 1)
    const waits = [
      follow('the restore has begun', begun),
      follow('Wait for it with', busy),
      follow('the restore continues', stuck),
    ]
    repair()
    await Promise.all(waits)
    expect(await valuesOf(one, 'mended')).to.deep.equal([0])
  })

  it('go on once a topic that a client has created meanwhile is out of the way', async () => {
    await one.admin.createTopic({ name: 'early' })
    await one.write('early', 0, 1, 0, () => ({ key: 'an early record' }))
    await filled(one, 'later', 8)
    for (const name of ['early', 'later']) await one.admin.deleteTopic(name)
    const repair = damage(archive, 'an early record')
    await type(one, 'restore --topics early,later --no-wait')
    await filled(one, 'later', 1)
    repair()
    await follow('Stop the client that creates it', await typeUntil(one, 'backup status', 'was created meanwhile'))
    await type(one, 'restore --wait')
    expect([await valuesOf(one, 'early'), await valuesOf(one, 'later')]).to.deep.equal([[0], range(8)])
  })

  it('ask a person before a restore that leaves records out', async function () {
    if (whyNoPty() !== undefined) this.skip()
    const pty = cliOnPty([
      '--server',
      addressOf(one),
      'restore',
      '--topics',
      'trimmed',
      '--as',
      'asked',
      '--at',
      'early',
    ])
    await pty.until('restore without any records? [y/N]')
    pty.type('n\r')
    await pty.until('nothing was done')
    expect(configsOf(one, 'asked')).to.equal(undefined)
  })

  it('lead to a named point when all others have expired', async () => {
    await filled(one, 'ancient', 9)
    await type(one, 'backup keep year-end')
    await one.admin.deleteTopic('ancient')
    await type(one, 'backup forget --before 0s --yes')
    await follow('The point named', await type(one, 'topic undelete ancient', 1))
    expect(await valuesOf(one, 'ancient')).to.deep.equal(range(9))
  })

  it('say before a deletion that backups have stopped, and afterwards what is lost', async () => {
    await filled(one, 'risky', 26)
    await one.point()
    renameSync(archive, `${archive}-away`)
    writeFileSync(archive, '')
    await one.write('risky', 26, 77)
    const said = await stage.time.hurry(type(one, 'topic delete risky --yes'))
    expect(said.text).to.match(
      /warning: topic risky is in no current backup, because backups have stopped.*for good\. Point \d+ has 26 records/,
    )
    rmSync(archive)
    renameSync(`${archive}-away`, archive)
    const { text } = await follow('back from the backup:', said)
    expect(text)
      .to.include('warning: Topic risky ended without a last point')
      .and.include('with 26 records; the plan had 1 warning')
  })
})
