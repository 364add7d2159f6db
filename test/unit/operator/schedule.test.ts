/**
 * Which topics and users the operator compares in each round.
 * Runs on: the test process, with a clock of its own.
 */
import { expect } from 'chai'
import { Schedule } from '#src/operator/contents/schedule.js'

describe("the operator's schedule", () => {
  let nowMs = 0
  let schedule: Schedule
  const resourcesOf = (uids: string, status: string) =>
    uids.split('').map((uid) => ({
      metadata: { uid, generation: 1 },
      status: { conditions: [{ type: 'Ready', status, observedGeneration: 1 }] },
    }))

  /** Each resource takes two seconds. Returns those that had a turn, and the pause. */
  async function round(resources, authority = 'ca'): Promise<string> {
    let uids = ''
    const pauseMs = await schedule.round(authority, async (takeTurn) => {
      for (const resource of resources) {
        if (!takeTurn(resource)) continue
        uids += resource.metadata.uid
        nowMs += 2000
      }
    })
    return `${uids} ${pauseMs}`
  }

  beforeEach(() => {
    schedule = new Schedule(() => nowMs)
  })

  it('cuts a long pass, takes up a change in between, and gets past resources that keep failing', async () => {
    const failing = resourcesOf('abcdefg', 'False')
    expect(await round(failing)).to.equal('abc 0')
    failing[0].metadata.generation++
    expect(await round(failing)).to.equal('ade 0')
    expect(await round(failing)).to.equal('fg 5000')
    expect(await round(failing)).to.equal('abc 0')
  })

  it('reaches the last resource although the first ones keep changing', async () => {
    const resources = resourcesOf('abcdef', 'False')
    let turns = ''
    for (let count = 0; count < 4; count++) {
      turns += await round(resources)
      for (const { metadata } of resources.slice(0, 3)) metadata.generation++
    }
    expect(turns).to.include('f')
    expect(await round(resources)).to.include('c')
  })

  it('compares settled resources every 30 s, and at once for a new authority', async () => {
    const settled = resourcesOf('abcd', 'True')
    expect([await round(settled), await round(settled)]).to.deep.equal(['abc 0', 'd 30000'])
    expect(await round(settled)).to.equal(' 22000')
    nowMs += 22_000
    expect(await round(settled)).to.equal('abc 0')
    expect([await round(settled, 'new'), await round(settled, 'new')]).to.deep.equal(['abc 0', 'd 30000'])
  })

  it('repeats the turn in which the connection was lost', async () => {
    const settled = resourcesOf('abcd', 'True')
    await round(settled)
    const lost = schedule.round('ca', async (takeTurn) => {
      if (takeTurn(settled[3])) throw new Error('lost')
    })
    expect(await lost.catch(String)).to.equal('Error: lost')
    expect([await round(settled), await round(settled)]).to.deep.equal(['abc 0', 'd 30000'])
  })
})
