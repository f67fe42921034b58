/** What a study's supervisor asks this member to sign about the earlier runs. */
import { pastRunsSchema } from '../../results/record/statement.ts'
import { jsonFile } from '../state/stored-file.ts'

export const pastRunsFile = (data: string) => jsonFile(data, 'medoid-past-runs.json', pastRunsSchema)
