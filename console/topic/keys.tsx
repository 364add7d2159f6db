/**
 * A topic as a table: the latest value of each key, or its streams. Without a key index, the page offers to add one.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import { keyIndexModeOf } from '#core/base/config/topic-config.js'
import { address, hrefOf, replace } from '../frame/address.js'
import { client, may } from '../frame/session.js'
import { Button, Command, commandLine } from '../parts/button.js'
import { checkOnline } from '../parts/leaving.js'
import { Answered, Notice, Problem } from '../parts/notice.js'
import { useAnswer } from '../store/answer.js'
import { KeyTable } from './key-table.js'
import { TopicError } from './topic-error.js'

const refreshMs = 5000

function NoIndex({ topic, done }: { topic: string; done(): void }) {
  const error = useSignal<unknown>(undefined)
  const progress = useSignal('')
  const onProgress = (text: string): void => {
    progress.value = text
  }
  const turnOn = async () => {
    error.value = undefined
    try {
      checkOnline()
      await client.value!.admin().alterTopicConfig(topic, { 'key.index': 'latest' }, { onProgress })
      done()
    } catch (thrown) {
      error.value = thrown
    }
    onProgress('')
  }
  const text =
    'With an index, you can look up the latest value of any key: here, over HTTP and in the client. The broker ' +
    'builds it in the background, from the records that the topic already has. Unless the topic has a retention ' +
    'of its own, it then keeps the latest record of each key for good.'
  return (
    <Notice title="This topic has no key index" text={text}>
      {may('alterConfigs', 'topic', topic) && (
        <Button look="main" onClick={turnOn}>
          Turn on the index
        </Button>
      )}
      {progress.value !== '' && <p role="status">So far, {progress.value}.</p>}
      <Command text={commandLine(`topic alter ${topic} --config key.index=latest`)} />
      <Problem error={error.value} />
    </Notice>
  )
}

export function Keys({ topic }: { topic: string }) {
  const asked = useAnswer((current, signal) => current.admin().describeTopic(topic, { signal }), topic, refreshMs)
  const prefix = address.value.query.get('prefix') ?? ''
  const failure = asked.answer.value.error
  if (failure?.name === 'UNKNOWN_TOPIC_OR_PARTITION') return <TopicError topics={[topic]} error={failure} />
  return (
    <Answered of={asked} what="The keys">
      {(description) =>
        // A caller that may not see the settings gets none, and finds out by asking for the keys.
        'key.index' in description.configs && keyIndexModeOf(description.configs) === 'none' ? (
          <NoIndex topic={topic} done={asked.again} />
        ) : (
          <>
            <div class="tools">
              <input
                type="search"
                id="filter"
                class="wide code"
                aria-label="Prefix"
                placeholder="Find keys by prefix"
                autocomplete="off"
                spellcheck={false}
                maxLength={256}
                value={prefix}
                onInput={(event) =>
                  replace(
                    hrefOf(address.peek().path, {
                      prefix: event.currentTarget.value,
                      stored: address.peek().query.get('stored') ?? '',
                    }),
                  )
                }
              />
            </div>
            <KeyTable key={description.topicId} topic={description} prefix={prefix} />
          </>
        )
      }
    </Answered>
  )
}
