name: Bug report
description: medoid fails, or gives a wrong result.
body:
  - type: markdown
    attributes:
      value: |
        Issues are public. Never attach patient data, a model, `identity.key` or an invitation.
        Report a vulnerability privately, as SECURITY.md describes.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the commands, and the error with its code. Does `medoid rehearse` show it too?
    validations:
      required: true
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The output of `medoid --version`, your operating system, and the versions of Python and your framework.
    validations:
      required: true
  - type: textarea
    id: support-file
    attributes:
      label: Support file
      description: Run `medoid pack --data DIR`. Read the files in `medoid-support.zip`, and attach it if they may be public.
