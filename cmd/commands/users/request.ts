import { RingsetError } from '@ringset/base'
import { parseExactJson, parseJson } from '@ringset/base/input'
import { type ClusterOptions, withApi, withCluster } from '@ringset/operations/cli'
import { clean, printJson } from '@ringset/operations/terminal'
import type { Command } from 'commander'

type RequestOptions = ClusterOptions & { readonly as: string }

/**
 * @command app request: call a handler as a user
 * @order 50
 * @json app request: `{result}`
 */
export function configureRequest(command: Command): void {
  command
    .argument('<name>', 'name of the handler, such as orders.cancel')
    .argument('[data]', 'a JSON value (default: null)')
    .requiredOption('--as <uid>', 'the user who sends it')
  withCluster(command, `ringset app request orders.cancel '{"order": 17}' --as ann`)
  command.action(async (name: string, text: string | undefined, options: RequestOptions) => {
    const request = { uid: options.as, device: 'cli', name, data: parsed(text ?? 'null') }
    const { result } = await withApi(options, api => api.request(request)).catch(withReason)
    printJson(options.json ? { result } : result)
  })
}

function withReason(error: RingsetError): never {
  if (error.code !== 'HANDLER_REFUSED') throw error
  throw new RingsetError(error.code, `${error.facts.reason}: ${clean(error.message)}`, error.facts)
}

function parsed(text: string): unknown {
  try {
    return parseExactJson(text)
  } catch (cause) {
    const problem = parseJson(text) === undefined ? '' : `: ${(cause as Error).message}`
    const rule = `the data must be JSON, such as '{"order": 17}' or '"text"'`
    throw new RingsetError('USAGE', rule + problem)
  }
}
