# Build, test and packaging tasks. Each target installs its own dependencies. Run `make help` for the list.
SHELL := /bin/bash
.DEFAULT_GOAL := help
DIR ?= dev
SEED ?=
# The speech-to-text engine of `make dev`: a URL, or `whisper` for the local engine, which also speaks the prompts.
STT ?=
WHISPER_PORT ?= 8178
CARGO ?= cargo
# The profile of optimised builds. `measure` also applies to earlier releases, whose own profile compiles slowly.
PROFILE ?= release
OPTIMISED = --profile $(PROFILE) --locked
TARGET_DIR := $(or $(CARGO_TARGET_DIR),target)
OPTIMISED_DIR = $(TARGET_DIR)/$(PROFILE)
# rustc's allocator is faster with transparent huge pages.
MALLOC_CONF ?= thp:always,metadata_thp:always
# Cargo chooses the features of third-party crates from the selected packages. A test program that is selected without
# these two would compile almost every crate again.
BUILD_OPTIMISED = MALLOC_CONF='$(MALLOC_CONF)' $(CARGO) build $(OPTIMISED) -p cordboard -p cordctl
IMAGE_BUILDER ?= $(CARGO) run -q --release --locked -p image --

.PHONY: help build load-programs dev whisper test quick check fix sim sim-long fuzz faults reference-centre former nightly nightly-status load load-audio load-dtmf load-acd machine-detection load-history load-cluster advisories k8s k8s-production k8s-programs manifests bundle screenshots image whisper-image push package release packages

help: ## List the targets
	@grep -hE '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 14

build: ## Build target/release/cordboard and target/release/cordctl
	$(BUILD_OPTIMISED)

load-programs: ## Build the same, together with the benchmarks and the fault suite
	$(BUILD_OPTIMISED) -p load-tests

dev: ## Run a local cluster with simulated callers and agents: make dev [DIR=dev] [STT=whisper|URL]
	tests/cargo.sh build --locked -p dev-features -p cordboard -p cordctl
ifeq ($(STT),whisper)
	$(RUN_WHISPER) --prepare --env-file $(WHISPER_ENV)
	@# The cluster waits until the engine listens, because it would retry a failed prompt only after a minute.
	$(RUN_WHISPER) & trap "kill $$! 2> /dev/null" EXIT INT TERM; \
		until (: < /dev/tcp/127.0.0.1/$(WHISPER_PORT)) 2> /dev/null; do kill -0 $$! 2> /dev/null || exit 1; sleep 0.2; done; \
		env $$(cat $(WHISPER_ENV)) target/debug/cordboard dev --dir $(DIR) --demo --stt-url $(WHISPER_URL)
else
	target/debug/cordboard dev --dir $(DIR) --demo $(if $(STT),--stt-url '$(STT)')
endif

WHISPER_URL = http://127.0.0.1:$(WHISPER_PORT)
WHISPER_ENV = $(TARGET_DIR)/whisper-$(WHISPER_PORT).env
WHISPER_MODELS = $(if $(WHISPER_MODEL),--model '$(WHISPER_MODEL)') $(if $(WHISPER_VOICES),--voices '$(WHISPER_VOICES)')
RUN_WHISPER = nodes/whisper/run.sh --port $(WHISPER_PORT) $(WHISPER_MODELS)
# A text-to-speech engine in the environment takes the place of the local voices.
dev: RUN_WHISPER += $(if $(CORDBOARD_TTS_URL)$(CORDBOARD_TTS_COMMAND)$(CORDBOARD_SPEECH_URL)$(CORDBOARD_SPEECH_COMMAND),--voices=)
whisper: ## Install and run the local speech engine, with speech-to-text and voices: make whisper [WHISPER_MODEL=openai/whisper-small] [WHISPER_VOICES=en_US-john-medium] [WHISPER_PORT=8178]
	$(RUN_WHISPER)

test: ## Run all lints and tests, including the end-to-end tests, and print the time of each step
	tests/run.sh

quick: ## Lint and test only the packages changed in the working tree: make quick [BASE=COMMIT]
	@tests/quick.sh $(BASE)

check: ## Check formatting and run clippy
	$(CARGO) fmt --all --check
	$(CARGO) clippy --workspace --all-targets --locked -- -D warnings

fix: ## Format the code and apply clippy's automatic fixes
	$(CARGO) fmt --all
	$(CARGO) clippy --workspace --all-targets --fix --allow-dirty --allow-staged

sim: ## Run 200 deterministic fault simulations of one minute each; make sim SEED=42 replays one and prints its events
	tests/cargo.sh build -q --locked -p dev-features -p sim
	target/debug/sim $(if $(SEED),--seed $(SEED))

sim-long: ## Run fault simulations of ten minutes each: make sim-long SEEDS=5000
	$(BUILD_OPTIMISED) -q -p sim --bin sim
	$(OPTIMISED_DIR)/sim --long --seeds $(or $(SEEDS),1000)

fuzz: ## Fuzz the parsers of SIP, SDP, RTP, SRTP, DTLS, Opus, SMPP and e-mail with libFuzzer: make fuzz [FUZZ_SECONDS=60] [TARGETS="sip opus"]
	tests/packages.sh fuzz
	tests/fuzz/run.sh $(or $(FUZZ_SECONDS),60) $(TARGETS)

faults: packages load-programs ## Inject every fault into a real cluster under load, then ten random faults: make faults [SEED=42] [FAULTS="--only leader-killed"]
	$(OPTIMISED_DIR)/faults $(if $(SEED),--seed $(SEED)) $(FAULTS)

reference-centre: ## Play a working day with faults in an installation like a customer's: make reference-centre [SEED=2] [CENTRE="--minutes 2 --faults disk-hang"]
	tests/packages.sh reference-centre
	$(BUILD_OPTIMISED) -p reference-centre
	$(OPTIMISED_DIR)/reference-centre --output $(TARGET_DIR)/reference-centre/seed-$(or $(SEED),1) --seed $(or $(SEED),1) $(CENTRE)

FORMER ?= ed2f97c
# The releases that the rolling upgrade tests start from: the last ones with cluster versions 13 and 14, and the previous one.
VERSION_13 ?= a686b76
VERSION_14 ?= eabc5fd
PREVIOUS ?= 7a17681
former: ## Check out and build an earlier release in target/former: make former [FORMER=COMMIT] [WHAT=image]
	test -d target/former/$(FORMER) || git worktree add --detach target/former/$(FORMER) $(FORMER)
ifeq ($(PROFILE),release)
	env -u CARGO_TARGET_DIR $(MAKE) -C target/former/$(FORMER) $(or $(WHAT),build)
else
	# An earlier release may not define the profile, so it gets this one's.
	sed -n '/^\[profile.$(PROFILE)\]/,/^$$/p' Cargo.toml > target/former/profile.toml
	cd target/former/$(FORMER) && env -u CARGO_TARGET_DIR $(CARGO) --config ../profile.toml build $(OPTIMISED) -p cordboard -p cordctl
endif

# These are set with =, so only the command line changes them.
PARTS =
SKIP_CHECKS =
RESULTS = $(TARGET_DIR)/nightly
NIGHTLY = RESULTS='$(RESULTS)' FORMER=$(FORMER) VERSION_13=$(VERSION_13) VERSION_14=$(VERSION_14) PREVIOUS=$(PREVIOUS) tests/nightly.sh
nightly: ## Run the slow tests in parts of at most 40 minutes, and record their results: make nightly [PARTS="faults fuzz"]
	@$(NIGHTLY) run $(PARTS)

nightly-status: ## List the parts of make nightly, and show which have passed on this commit
	@$(NIGHTLY) status

load: packages load-programs ## Run the benchmarks for docs/reference/performance.md: make load [LOAD="--only media"]
	tests/packages.sh rtpengine
	tests/packages.sh speech
	$(MAKE) former FORMER=$(PREVIOUS)
	$(OPTIMISED_DIR)/load --previous target/former/$(PREVIOUS)/target/$(PROFILE)/cordboard $(LOAD)
	$(if $(LOAD),,$(MAKE) load-audio)

load-cluster: load-programs ## Benchmark replication against etcd: writes per CPU-second, failover, idle shards and node catch-up
	tests/packages.sh etcd
	$(OPTIMISED_DIR)/load-cluster $(LOAD)

load-audio: packages build ## Benchmark audio quality with PESQ, beside rtpengine and libopus: make load-audio [LOAD="--only Opus"]
	tests/packages.sh audio-quality
	tests/python.sh audio_quality main.py $(OPTIMISED_DIR) $(LOAD)
	$(if $(LOAD),,tests/python.sh audio_quality browser.py $(OPTIMISED_DIR))

load-dtmf: ## Benchmark the CPU that in-band DTMF detection adds to a relayed call leg
	$(CARGO) run -q $(OPTIMISED) -p media --example talk_cost -- 480 10 InbandDtmf

load-acd: ## Benchmark the ACD routing core: throughput, scaling, memory and snapshot cost; the last line is JSON
	$(CARGO) run -q $(OPTIMISED) -p acd --example load

LOAD_HISTORY := $(CARGO) run -q $(OPTIMISED) -p history-db --example load_history --
machine-detection: ## Measure both error rates of answering machine detection (downloads two voices and Asterisk's sounds)
	tests/speech/greetings/measure.sh

load-history: packages ## Benchmark searches, reports, ingest and campaigns in the history database: make load-history [LOAD="postgres 1000000"]
	$(LOAD_HISTORY) $(or $(LOAD),sqlite 1000000)
	$(if $(LOAD),,$(LOAD_HISTORY) postgres 10000000)
	$(if $(LOAD),,$(LOAD_HISTORY) postgres 1000000 ingest)
	$(if $(LOAD),,$(LOAD_HISTORY) postgres 5000 reports)
	$(if $(LOAD),,$(LOAD_HISTORY) postgres 1000000 transcripts)
	$(if $(LOAD),,$(LOAD_HISTORY) sqlite 1000000 campaigns)
	$(if $(LOAD),,$(LOAD_HISTORY) postgres 1000000 campaigns)

advisories: ## Check the dependencies for security advisories, in a download or a local copy of the RustSec database: make advisories [ADVISORY_DB=DIR]
	@$(NIGHTLY) run advisories

# The oldest release that the Helm chart supports.
FORMER_K8S ?= 65855ca
K8S_TRIAL = PYTHONPATH=k8s k8s/python.sh k8s/trial/main.py --programs target/kubernetes $(if $(KEEP),--keep)
k8s: image whisper-image load-programs k8s-programs ## Test docs/guides/sres/production.md and docs/guides/sres/kubernetes.md on a real Kubernetes cluster: install, calls, scaling, upgrade, data loss and restore
	$(MAKE) former FORMER=$(FORMER_K8S) WHAT=image
	$(K8S_TRIAL) --former target/former/$(FORMER_K8S) --crowd target/release/crowd

k8s-production: image whisper-image k8s-programs ## Test only docs/guides/sres/production.md, which needs no earlier release
	$(K8S_TRIAL)

k8s-programs:
	tests/packages.sh kubernetes
	k8s/trial/programs.sh target/kubernetes

manifests: ## Regenerate the manifests in k8s/ from the Helm chart
	k8s/python.sh k8s/manifests.py --write

bundle: packages ## Regenerate the web application's API types and its bundle in nodes/desk/bundle
	npm --prefix nodes/desk run --silent bundle -- --write

screenshots: packages ## Retake the manual's screenshots: make screenshots [ONLY="desk reports"], or every page with DESK_PICTURES=DIR
	tests/cargo.sh build --locked -p dev-features -p cordboard -p cordctl
	node tests/browser/screenshots/main.mjs $(TARGET_DIR)/debug/cordboard $(ONLY)

image: build ## Build an OCI image with cordboard and cordctl: target/image/cordboard.tar
	$(IMAGE_BUILDER)

whisper-image: ## Build an OCI image with the local speech engine: target/image/cordboard-whisper.tar [WHISPER_MODEL=openai/whisper-small] [WHISPER_VOICES=en_US-john-medium]
	@tests/packages.sh release
	k8s/python.sh k8s/whisper_image.py --output '$(TARGET_DIR)/image' $(WHISPER_MODELS)

package: build ## Build a Debian package with systemd units, man pages and completions in target/package (see docs/guides/sres/install.md)
	nodes/programs/cordboard/package/build.sh

# These are set with =, so only the command line changes them: an unrelated REGISTRY in the environment causes no push.
REGISTRY =
VERSION =
BINARIES =
PLAIN_HTTP =
DIST = $(TARGET_DIR)/dist
release: ## Build the image, chart and Debian package in target/dist, if make nightly has passed: make release [REGISTRY=HOST/PATH] [PLAIN_HTTP=1] [VERSION=0.2.0-rc.1] [BINARIES=DIR] [SKIP_CHECKS=1]
	@$(NIGHTLY) $(if $(filter 1,$(SKIP_CHECKS)),skip,require)
	$(if $(BINARIES),,@$(MAKE) build)
	@tests/packages.sh release
	@k8s/python.sh k8s/release.py --binaries '$(or $(BINARIES),$(TARGET_DIR)/release)' --image-builder '$(IMAGE_BUILDER)' \
		--output '$(DIST)' --version '$(VERSION)' --registry '$(REGISTRY)' $(if $(filter 1,$(PLAIN_HTTP)),--plain-http)

ifeq ($(filter push,$(MAKECMDGOALS))$(REGISTRY),push)
$(error make push needs a registry, such as REGISTRY=registry.example.com/voice)
endif
push: image whisper-image ## Build and push both images: make push REGISTRY=HOST/PATH [PLAIN_HTTP=1] [VERSION=TAG]
	@k8s/python.sh k8s/push.py --images '$(TARGET_DIR)/image' --version '$(VERSION)' --registry '$(REGISTRY)' \
		$(if $(filter 1,$(PLAIN_HTTP)),--plain-http)

packages:
	@tests/packages.sh
