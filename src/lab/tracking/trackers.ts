/** The experiment trackers, with the Python packages of their extras. python/pyproject.toml has the same lists. */
export const trackerPackages = {
  tensorboard: ['tensorboard'],
  mlflow: ['mlflow-skinny', 'sqlalchemy', 'alembic'],
} as const

export type TrackerName = keyof typeof trackerPackages

export const trackerTitles: Record<TrackerName, string> = { tensorboard: 'TensorBoard', mlflow: 'MLflow' }
