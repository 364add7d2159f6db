/**
 * Large files whose space another thread frees: their names go at once, and no descriptor stays behind.
 * Runs on: the test process, on Linux. Touches: a temporary folder.
 */
import { mkdirSync, readdirSync, truncateSync, writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { BackgroundFreeing, minBackgroundBytes } from '#workers/shared/background-freeing.js'
import { createDisk } from '#workers/shared/disk.js'
import { until } from '../../support/cluster-fixture.js'
import { openFilesOf } from '../../support/open-files.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

describe('freeing large files in the background', () => {
  let folder = ''
  const held = (): string[] => openFilesOf((path) => path.startsWith(folder)).map(({ path }) => path)

  function make(name: string, sizeBytes = minBackgroundBytes): string {
    writeFileSync(`${folder}/${name}`, '')
    truncateSync(`${folder}/${name}`, sizeBytes)
    return `${folder}/${name}`
  }

  beforeEach(function () {
    if (process.platform !== 'linux') this.skip()
    folder = temporaryFolder()
  })

  afterEach(() => until('all files are closed', () => held().length === 0))

  it('holds only large segments, and at most 32', () => {
    make('small.log', minBackgroundBytes - 1)
    for (let number = 0; number < 40; number++) make(`${number}.log`)
    new BackgroundFreeing().around(folder, () => {
      expect(held()).to.have.lengthOf(32).and.not.include(`${folder}/small.log`)
    })
  })

  it('removes, replaces and removes folders at once', () => {
    const disk = createDisk()
    disk.freesInBackground = true
    disk.remove(make('removed.log'))
    disk.rename(make('new.log', 1), make('replaced.log'))
    mkdirSync(`${folder}/topic`)
    make('topic/0.log')
    disk.removeFolder(`${folder}/topic`)
    expect(readdirSync(folder)).to.deep.equal(['replaced.log'])
    expect(disk.sizeOf(`${folder}/replaced.log`)).to.equal(1)
  })

  it('reports a removal that fails', () => {
    const disk = createDisk()
    disk.freesInBackground = true
    expect(() => disk.remove(`${folder}/absent`)).to.throw('absent: remove failed')
    expect(() => disk.rename(`${folder}/absent`, make('kept.log'))).to.throw('ENOENT')
  })
})
