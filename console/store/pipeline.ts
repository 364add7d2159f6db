/**
 * Asks the broker about the pipeline, and names the pages of its parts.
 * Runs on: browsers. Touches: the broker.
 */
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import {
  Api,
  readDescribePipelineResponse,
  writeDescribePipelineRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { ConnectorSummary, PipelineAnswers, PipelineView } from '#core/wire/protocol/pipeline-documents.js'
import { hrefOf } from '../frame/address.js'
import { type Asked, useAnswer } from './answer.js'
import { ask } from './broker.js'

const refreshMs = 2000

export function usePipeline<View extends PipelineView>(view: View, name = ''): Asked<PipelineAnswers[View]> {
  const write = (writer: ByteWriter): void => writeDescribePipelineRequest(writer, { view, name })
  return useAnswer(
    async (client, signal) => {
      const { json } = await ask(client, Api.DescribePipeline, write, readDescribePipelineResponse, signal)
      return JSON.parse(new TextDecoder().decode(json)) as PipelineAnswers[View]
    },
    name,
    refreshMs,
    view === 'map',
  )
}

export const connectorHref = ({ group, name }: Pick<ConnectorSummary, 'group' | 'name'>): string =>
  hrefOf(['pipeline', 'connectors', name], { group })
export const flowHref = (name: string): string => hrefOf(['pipeline', 'flows', name])
export const mapHref = (around: string): string => hrefOf(['pipeline'], { around })
