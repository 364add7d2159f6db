/**
 * Who leads what: a row for each replica set, a column for each broker.
 * Runs on: browsers. Touches: nothing.
 */
import type { ClusterDocument, SetStatus } from '#core/cluster/status/cluster-document.js'
import { Table } from '../parts/table.js'
import { countOf, exactText, none, spanText } from '../words.js'

const maxRows = 48
const tones = { leads: 'leads', 'in sync': '', behind: 'warn', joining: '', leaving: '', down: 'gone', lost: 'gone' }

function Copy({ set, brokerId }: { set: SetStatus; brokerId: number }) {
  const copy = set.copies.find((one) => one.brokerId === brokerId)
  if (copy === undefined) return <span class="faint">{none}</span>
  // Only a leader knows how far behind a copy is.
  if (set.leader < 0 && tones[copy.state] !== 'gone') return <span class="copy warn">no leader</span>
  const state = set.leader === brokerId ? 'leads' : copy.state
  const tone = tones[state] === 'gone' ? `gone ${set.leader < 0 ? 'bad' : 'warn'}` : tones[state]
  return (
    <>
      <span class={`copy ${tone}`}>{state}</span>
      {copy.state !== 'in sync' && copy.behindRecords > 0 && (
        <small class="lacks">
          lacks {countOf(copy.behindRecords, 'record')}, {spanText(copy.behindMs)}
        </small>
      )}
    </>
  )
}

function troubleOf({ leader, copies }: SetStatus): number {
  return leader < 0 ? 2 : Number(copies.some(({ state }) => state !== 'in sync'))
}

export function Sets({ brokers, sets }: ClusterDocument) {
  // Rows keep their places unless some have to be left out.
  const isCut = sets.length > maxRows
  const shown = isCut ? [...sets].sort((a, b) => troubleOf(b) - troubleOf(a)).slice(0, maxRows) : sets
  if (sets.length === 0) return <p class="note">No topic has more than one copy yet.</p>
  return (
    <>
      <Table
        label="Replica sets"
        look="sets"
        columns={[
          ['Set'],
          ['Partitions', 'num low'],
          ...brokers.map(({ brokerId }) => [`Broker ${brokerId}`, 'holder'] as const),
        ]}
        rows={shown.map((set) => [
          String(set.setId),
          exactText(set.partitions),
          ...brokers.map(({ brokerId }) => <Copy key="" set={set} brokerId={brokerId} />),
        ])}
      />
      <p class="note">
        The partitions of a set share their brokers and their leader.
        {isCut && ` These are ${maxRows} of ${exactText(sets.length)} sets, those in trouble first.`}
      </p>
    </>
  )
}
