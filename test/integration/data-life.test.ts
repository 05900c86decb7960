import { it, onTestFinished } from 'vitest'
import { Life, lifeEvents } from '../support/life/life.ts'
import { testSeed } from '../support/seed.ts'

it.for([testSeed()])(
  'no event of docs/operate/data-life.md loses data silently: seed %i',
  { timeout: 900_000 },
  async seed => {
    const life = new Life(seed)
    onTestFinished(() => life.close())
    await life.start()
    const left = [...lifeEvents]
    const done: string[] = []
    while (left.length > 0) {
      const event = left.splice(life.random.below(left.length), 1)[0]!
      done.push(event)
      try {
        await life[event]()
        await life.chat()
        await life.check()
      } catch (error) {
        if (error instanceof Error) error.message = `after ${done.join(', ')}: ${error.message}`
        throw error
      }
    }
  }
)
