import { render } from 'preact'
import { watchCluster } from './model/cluster.ts'
import { App } from './view/app.tsx'
import '@fontsource-variable/hanken-grotesk/index.css'
import 'uplot/dist/uPlot.min.css'
import '../chat/style/tokens.css'
import './style/console.css'
import './style/forms.css'
import './style/overview.css'

void watchCluster()
render(<App />, document.body)
