/**
 * Sweeps the partitions of streams that this broker leads, one after the other.
 * Runs on: main. Touches: the stream proxy, the key index, timers.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { fetchOnce } from '../reads/fetch-once.js'
import type { FrontEndServices } from '../front-end-services.js'
import { nameOf } from '../requests/operation-texts.js'
import { partitionInfoOf } from '../requests/partition-leaders.js'
import type { PartitionPlace, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { StreamExpirySweep } from './stream-expiry-sweep.js'
import { streamProxyOf } from './stream-proxy.js'

const fetchBytes = 64 * 1024
/** A sweep rests twice as long as it has worked, up to this. */
const longestRestMs = 50

export async function sweepStreams(
  services: FrontEndServices,
  topic: TopicImage,
  warn: (message: string) => void,
): Promise<void> {
  const { cluster, isStopping } = services.context
  for (const partition of topic.partitions) {
    if (isStopping() || partitionInfoOf(cluster, topic, partition).leader !== cluster.brokerId) continue
    try {
      await sweepOf(services, { topic, partition }).run()
    } catch (thrown) {
      const { retriable, message } = StreamBusError.from(thrown)
      if (retriable || cluster.image().topicById(topic.topicId) === undefined) continue
      warn(`expired streams of ${nameOf({ topic, partition })} can't be removed: ${message}`)
    }
  }
}

function sweepOf(services: FrontEndServices, { topic, partition: { partitionId } }: PartitionPlace): StreamExpirySweep {
  const { loop, router } = services.context
  const proxy = streamProxyOf(services)
  let restedMs = loop.nowMs()
  return new StreamExpirySweep({
    partitionId,
    loader: proxy.loader,
    steps: proxy.stepsIn(topic),
    index: services.keys,
    fetch: (offset) => fetchOnce(router, partitionId, offset, fetchBytes),
    timeMs: () => loop.timeMs(),
    async rest() {
      await new Promise<void>((resolve) => loop.after(Math.min(longestRestMs, 2 * (loop.nowMs() - restedMs)), resolve))
      restedMs = loop.nowMs()
      services.admission.capacity.requireRunning()
    },
  })
}
