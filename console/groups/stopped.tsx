/**
 * Shows a group's partitions whose next record has failed permanently, the reason, and how to resume.
 * Runs on: browsers. Touches: nothing.
 */
import type { PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import { hrefOf } from '../frame/address.js'
import { Command, commandLine } from '../parts/button.js'
import { quoted } from '../parts/quoted.js'
import type { StoppedPartition } from '../store/broker.js'
import { recordPlaceText } from '../topic/place.js'
import { countOf, exactText } from '../words.js'

/** The remedy is the same for the rest. */
const maxShown = 3

interface StoppedProps {
  readonly group: string
  readonly stopped: readonly StoppedPartition[]
  readonly partitions: readonly PartitionLag[]
}

export function Stopped({ group, stopped, partitions }: StoppedProps) {
  const topicOf = ({ topicId }: StoppedPartition) => partitions.find((one) => one.topicId === topicId)?.topic
  // The topic may have been deleted.
  const known = stopped.flatMap((one) => {
    const topic = topicOf(one)
    return topic === undefined ? [] : [{ ...one, topic }]
  })
  if (known.length === 0) return null
  return (
    <section class="stopped">
      <h2 class="bad">{countOf(known.length, 'partition')} stopped: the next record fails</h2>
      {known.slice(0, maxShown).map(({ topic, partition, offset, reason }) => {
        const place = `--topic ${quoted(topic)} --partition ${partition} --to ${offset + 1}`
        return (
          <div key={`${topic} ${partition}`}>
            <p>
              <a href={hrefOf(['topics', topic, 'messages'], { from: recordPlaceText(partition, offset) })}>
                {topic} {partition}:{exactText(offset)}
              </a>{' '}
              {reason}
            </p>
            <Command text={commandLine(`group reset-offsets ${quoted(aliasOf(group))} ${place}`)} />
          </div>
        )
      })}
      <p>Fix the cause and restart the consumers. To skip a record instead, stop them and run its command.</p>
    </section>
  )
}
