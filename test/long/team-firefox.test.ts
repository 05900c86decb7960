import { firefox } from 'playwright-core'
import { programPath } from '../support/programs.ts'
import { teamStory } from '../support/team-story.ts'

// This channel drives an unmodified Firefox, by WebDriver BiDi.
teamStory(() => firefox.launch({ channel: 'moz-firefox', executablePath: programPath('Firefox') }))
