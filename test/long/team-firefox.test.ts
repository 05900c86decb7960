import { firefox } from '@ringset/tools/playwright.ts'
import { programPath } from '../support/programs.ts'
import { teamStory } from '../support/team-story.ts'

teamStory(async () => {
  // This channel drives an unmodified Firefox, by WebDriver BiDi.
  const browser = await firefox.launch({
    channel: 'moz-firefox',
    executablePath: programPath('Firefox'),
    // Without a display, Firefox reports that there is no mouse.
    firefoxUserPrefs: { 'ui.primaryPointerCapabilities': 6 }
  })
  // Playwright always sends a command that Firefox ESR 153 lacks, and has no option to omit it.
  const session = Object(browser)._connection.toImpl(browser)._browserSession
  const send = session.send.bind(session)
  session.send = async (method: string, params: object) =>
    method === 'emulation.setMediaFeaturesOverride' ? {} : send(method, params)
  return browser
})
