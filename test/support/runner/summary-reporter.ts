import { DefaultReporter, type TestModule } from 'vitest/node'

/** Prints failed tests with their output, and the totals. A terminal also shows the progress. */
export class SummaryReporter extends DefaultReporter {
  constructor() {
    super({ silent: 'passed-only' })
  }

  protected override printTestModule(module: TestModule): void {
    if (module.state() === 'failed') super.printTestModule(module)
  }
}
