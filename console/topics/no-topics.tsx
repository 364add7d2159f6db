/**
 * What to do while there is no topic.
 * Runs on: browsers. Touches: nothing.
 */
import { may, me, ownRights } from '../frame/session.js'
import { Button, Command, commandLine } from '../parts/button.js'
import { showDialog } from '../parts/dialog.js'
import { Notice } from '../parts/notice.js'
import { NewTopic } from './new-topic.js'

export function NoTopics() {
  const { topics } = me.value!
  if (!may('create', 'topic')) {
    const names = topics.map((prefix) => `“${prefix}”`).join(' or ')
    const text = !may('describe', 'topic')
      ? 'Your token has no permission for any topic.'
      : topics.length === 0 || topics.includes('*')
        ? 'Whoever runs the broker can create one.'
        : `Your token is for topics whose names begin with ${names}. There is none yet.`
    return <Notice title="No topics that you may use" text={text} />
  }
  const ownNames = ownRights.value.acls.map(({ pattern, name }) => (pattern === 'literal' ? name : `${name}my-topic`))
  const example =
    ['my-topic', ...ownNames].find((name) => /^\w[\w.-]*$/.test(name) && may('create', 'topic', name)) ?? 'NAME'
  return (
    <Notice
      title="Make a topic, write to it, see it arrive"
      text="Everything on these pages begins to move with the first record."
    >
      <Command text={commandLine(`topic create ${example} --partitions 10`)} />
      <Command text={`echo "Hello, StreamBus!" | ${commandLine(`produce ${example}`)}`} />
      <Button look="main" onClick={() => showDialog(<NewTopic />)}>
        New topic
      </Button>
    </Notice>
  )
}
