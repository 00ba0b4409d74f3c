name: Weekly

# A failure here is a reason for an issue. It blocks no release.
on:
  schedule:
    - cron: "43 9 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/nightly.yml
    with:
      options: --weekly
