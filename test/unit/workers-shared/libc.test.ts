/**
 * Which C library the functions come from.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { glibcFunction, libcFunction } from '#workers/shared/libc.js'

describe("glibc's functions", () => {
  it('are offered exactly where Node.js runs on glibc', () => {
    const { header } = process.report.getReport() as { header: object }
    const isOffered = 'glibcVersionRuntime' in header && libcFunction('int getpid()') !== undefined
    expect(glibcFunction('int getpid()')?.call()).to.equal(isOffered ? process.pid : undefined)
  })
})
