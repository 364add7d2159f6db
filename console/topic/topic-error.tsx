/**
 * Explains why a topic can't be shown, and what to do.
 * Runs on: browsers. Touches: nothing.
 */
import type { StreamBusError } from '#src/client/browser.js'
import { may, me } from '../frame/session.js'
import { Command, commandLine } from '../parts/button.js'
import { ErrorNotice, Notice } from '../parts/notice.js'
import { isMissingTopic } from './start-offsets.js'

export function TopicError({ topics, error }: { topics: readonly string[]; error: StreamBusError }) {
  const [topic] = topics
  if (!isMissingTopic(error)) return <ErrorNotice what={topics.join(', ')} error={error} />
  const isOne = topics.length === 1
  const mayCreate = isOne && may('create', 'topic', topic)
  return (
    <Notice
      title={isOne ? `There is no topic ${topic}` : 'One of these topics does not exist'}
      text={`It may have been deleted, or the link is mistyped.${mayCreate ? ' This creates it:' : ''}`}
    >
      {mayCreate && <Command text={commandLine(`topic create ${topic}`)} />}
      <a class="button main" href="/topics">
        All topics
      </a>
      {me.value?.features.includes('backups') && (
        <a class="button" href="/backups">
          Look for it in the backups
        </a>
      )}
    </Notice>
  )
}
