/** The page of Kafka's APIs, from the listener's table. */
import { cells } from './markdown.mjs'

export function renderKafkaApis({ apiTable }) {
  return [
    '# Kafka APIs',
    '',
    'The [Kafka listener](../kafka/compatibility.md) serves these APIs, and advertises no others.',
    '',
    '| Key | API | Versions | Notes |',
    '|---|---|---|---|',
    ...apiTable.map(({ message: { key, name, low, high }, note = '' }) =>
      cells([key, name, low === high ? low : `${low} to ${high}`, note]),
    ),
  ].join('\n')
}
