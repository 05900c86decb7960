import { failureText, writeError } from '@ringset/verify/chaos'
import { makeReportFolder } from '../../report-folder.ts'

/**
 * Keeps `junit.xml` accurate until a drill or suite writes its verdict there. A process that is
 * killed cannot write anything, so the file always reflects the progress so far.
 */
export class PendingJunit {
  readonly #directory: string | undefined
  readonly #name: string
  #stage = ''
  #hasVerdict = false

  /** Creates the report folder. Throws USAGE if that fails. */
  constructor(directory: string | undefined, name: string) {
    this.#directory = directory
    this.#name = name
    if (directory !== undefined) makeReportFolder(directory)
    this.reached('starting')
  }

  reached(stage: string): void {
    if (stage === this.#stage) return
    this.#stage = stage
    this.#write(`The drill is still running, or was killed. Its last phase was: ${stage}`)
  }

  /** Marks the file as containing results, so that later errors do not overwrite it. */
  keep(): void {
    this.#hasVerdict = true
  }

  /** If the work fails, its error becomes the file's content. */
  async around(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      this.#write(`The drill ended without a verdict (${this.#stage}): ${failureText(error)}`)
      throw error
    }
  }

  #write(reason: string): void {
    if (this.#directory === undefined || this.#hasVerdict) return
    writeError(this.#directory, this.#name, reason)
  }
}
