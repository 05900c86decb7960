// A bot that streams answers from any OpenAI-compatible address. It answers direct messages, and
// `/ask` in groups. See docs/build/bots.md.
//
//   export $(ringset app bot create helper --webhook http://127.0.0.1:3000)
//   export RINGSET_API=http://127.0.0.1:7090 OPENAI_BASE_URL=http://127.0.0.1:11434/v1
//   OPENAI_MODEL=llama3 node docs/examples/llm-bot.ts
import { createServer } from 'node:http'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { Webhook } from 'standardwebhooks'

interface BotEvent {
  id: string
  type: string
  data: {
    conversation: string
    msgid: number
    from: string
    group?: string
    thread?: number
    text?: string
    command?: { text: string }
  }
}

const { env } = process

/** Repeats a call during a failover. A repeated piece has no effect. */
async function call(method: string, request: object): Promise<void> {
  const init = {
    method: 'POST',
    headers: { authorization: `Bearer ${env.BOT_KEY}` },
    body: JSON.stringify(request)
  }
  for (let attempt = 1; ; attempt++) {
    const answer = await fetch(`${env.RINGSET_API}/v1/${method}`, init).catch(() => undefined)
    const result = (await answer?.json()) as { retry?: boolean; detail?: string } | undefined
    if (answer?.ok) return
    if (result?.retry === false || attempt === 20)
      throw new Error(result?.detail ?? 'ringset does not answer')
    await sleep(1_000)
  }
}

async function generate(question: string, onText: (text: string) => void): Promise<void> {
  const answer = await fetch(`${env.OPENAI_BASE_URL}/chat/completions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${env.OPENAI_API_KEY}` },
    body: JSON.stringify({
      model: env.OPENAI_MODEL,
      stream: true,
      messages: [{ role: 'user', content: question }]
    })
  })
  if (!answer.ok) throw new Error(`the model has answered with status ${answer.status}`)
  for await (const line of createInterface({ input: Readable.fromWeb(answer.body!) })) {
    const data = /^data: ?(.+)/.exec(line)?.[1]
    if (data === '[DONE]') return
    if (data) onText(JSON.parse(data).choices[0]?.delta?.content ?? '')
  }
  throw new Error('the answer of the model is incomplete')
}

/** After an error no last piece is sent, so ringset marks the message as interrupted. */
async function reply({ id, data }: BotEvent, question: string): Promise<void> {
  const stream = {
    id,
    session: data.conversation,
    replyTo: data.group && data.msgid,
    thread: data.thread,
    idleSeconds: 120
  }
  await call('stream-message', stream)
  const waiting: string[] = []
  const done = generate(question, part => waiting.push(part)).then(() => true)
  done.catch(() => {})
  for (let index = 1, last = false; !last;) {
    last = await Promise.race([done, sleep(100, false)])
    const text = waiting.splice(0).join('')
    if (text !== '' || last) await call('stream-message', { ...stream, index: index++, text, last })
  }
}

const verifier = new Webhook(env.BOT_WEBHOOK_SECRET!)
/** An event can arrive twice. After its answer, ringset refuses a second stream with its id. */
const answering = new Set<string>()

function onEvent(event: BotEvent): void {
  const { id, type, data } = event
  const question = data.command?.text ?? (data.group ? undefined : data.text)
  if (type !== 'message.created' || !question || data.from.endsWith(':bot') || answering.has(id))
    return
  answering.add(id)
  reply(event, question)
    .catch(console.error)
    .finally(() => answering.delete(id))
}

await call('set-bot-commands', { commands: [{ name: 'ask', description: 'Ask the model' }] })
createServer(async (request, response) => {
  try {
    const batch = verifier.verify(await text(request), request.headers as Record<string, string>)
    for (const event of (batch as { data: BotEvent[] }).data) onEvent(event)
    response.writeHead(204).end()
  } catch {
    response.writeHead(401).end()
  }
}).listen(Number(env.PORT ?? 3_000), '127.0.0.1', () => console.log('ready'))
