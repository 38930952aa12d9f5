settings: VERSION=good
