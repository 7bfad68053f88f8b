# `make help` lists the targets. CONTRIBUTING.md explains how to use them.
SHELL := /bin/bash
.DEFAULT_GOAL := build
# The targets share one build directory, and tests/run_suites decides which suites run at the same time.
.NOTPARALLEL:
.PHONY: run demo run-broker programs build configure shipped-programs image package push sign manifests clean help
.PHONY: test test-all test-programs test-tools test-release shipped-tests unit unit-once unit-all sim-once sim-all release-scenarios release-e2e conformance robustness local cli-tests object-stores tiering backup interop clients clients-table chaos chaos-alone soak containers e2e oldest-kubernetes upgrade-tests install-tests arm64 sanitizers races fuzz sim bench instructions profile
.PHONY: build-budget format format-check compile-commands self-contained tidy
.PHONY: kafka-diff cli-reference docs screenshots search

JOBS ?= $(shell nproc)
export JOBS
SECONDS_EACH ?= 60
SIM_SECONDS ?= 120
SEEDS ?= 200
COMBINATIONS ?= 20000
SOURCES = git ls-files --cached --others --exclude-standard -- '*.h' '*.cc'
NINJA = python3 -B cmake/progress.py -j $(JOBS)
CTEST = ctest --output-on-failure --no-tests=error -j $(JOBS)
SCENARIOS = tests/run $(if $(PREBUILT),--no-build)
# Scenarios mostly wait for brokers and clients, so two of them run on each core.
SCENARIO_JOBS ?= $(shell echo $$(($(JOBS) < 6 ? 2 * $(JOBS) : 12)))

# Configures build/ without the tests, unless it is configured already. The programs need no test libraries.
CONFIGURE_PROGRAMS = [[ -e build/build.ninja ]] || cmake --preset release -Wno-dev --log-level=WARNING -DDOHLE_TESTS=OFF >/dev/null

# Images and packages hold the programs of this CMake preset. PRESET=release reuses the everyday build.
PRESET ?= dist
NATIVE_ARCH := $(subst x86_64,amd64,$(subst aarch64,arm64,$(shell uname -m)))
# ARCHS="amd64 arm64" packages both architectures. A foreign one needs the toolchain file cmake/ARCH.cmake.
ARCHS ?= $(NATIVE_ARCH)
FOREIGN = $(filter-out $(NATIVE_ARCH),$(1))
BUILD_DIR = build$(addprefix -,$(filter-out release,$(PRESET)))$(addprefix -,$(call FOREIGN,$(1)))
SHIPPED_BINS = $(foreach arch,$(ARCHS),$(call BUILD_DIR,$(arch))/bin)

## Running
run: deps-build  ## Builds and starts the cluster that ./dohle-local describes, at first the quickstart (ARGS=--plain)
	@$(CONFIGURE_PROGRAMS)
	@$(NINJA) -C build dohle-operator dohle-broker dohle
	@[[ -e dohle-local ]] || { mkdir dohle-local && cp manifests/samples/quickstart.yaml dohle-local/; }
	@exec build/bin/dohle-operator --local dohle-local --ui $(ARGS)

demo: deps-demo programs  ## Starts three brokers, a sample load, Prometheus and, if installed, Grafana (ARGS=--help)
	@PYTHONDONTWRITEBYTECODE=1 exec python3 -m demo $(ARGS)

run-broker: deps-build  ## Builds and starts one broker on localhost:9092 with data in ./dohle-data (ARGS=server.properties)
	@$(CONFIGURE_PROGRAMS)
	@$(NINJA) -C build dohle-broker
	@exec build/bin/dohle-broker $(ARGS)

## Building
programs: deps-build  ## Builds the broker, the operator and the command-line tool into build/bin
	@$(CONFIGURE_PROGRAMS)
	@$(NINJA) -C build dohle-broker dohle-operator dohle

build: configure  ## Builds the programs and the tests into build/bin
	@$(NINJA) -C build

build-budget: build  ## Checks the compiler's work against its budget
	@python3 -B cmake/budget.py build

configure:
	@cmake/install_dependencies.sh build test
	@[[ -e build/build.ninja ]] && grep -q '^DOHLE_TESTS:BOOL=ON' build/CMakeCache.txt || \
	  cmake --preset release -Wno-dev --log-level=WARNING -DDOHLE_TESTS=ON >/dev/null

shipped-programs: deps-build $(if $(filter dist,$(PRESET)),deps-dist) $(if $(call FOREIGN,$(ARCHS)),deps-cross) $(ARCHS:%=programs-for-%)

programs-for-%:
	@$(if $(call FOREIGN,$*),packaging/sysroot.py $* >/dev/null)
	@[[ -e $(call BUILD_DIR,$*)/build.ninja ]] || { \
	  $(if $(filter dist,$(PRESET)),echo "The preset dist takes much longer to compile. PRESET=release suffices for a trial.";) \
	  cmake --preset $(PRESET) -B $(call BUILD_DIR,$*) $(if $(call FOREIGN,$*),--toolchain cmake/$*.cmake) \
	    -Wno-dev --log-level=WARNING -DDOHLE_TESTS=OFF; }
	@$(NINJA) -C $(call BUILD_DIR,$*) dohle-broker dohle-operator dohle

image: deps-image shipped-programs  ## Writes the OCI images to build/image (PRESET=release, ARCHS="amd64 arm64")
	@for program in dohle-broker dohle-kafka dohle-operator; do \
	  python3 -B packaging/image.py --program $$program --binary $(SHIPPED_BINS:%=%/$${program/kafka/broker}) \
	    --output build/image/$$program.tar || exit 1; done

package: deps-package shipped-programs  ## Writes a Debian package and a relocatable archive to build/package (PRESET, ARCHS)
	@python3 packaging/package.py --binaries $(SHIPPED_BINS)

# Nothing is built if REGISTRY is missing, or if ENGINE has already built the images from the Containerfile.
push: $(if $(REGISTRY),$(if $(ENGINE),,deps-package image))  ## Publishes the images and charts to REGISTRY (PRESET, ARCHS, ENGINE=docker, PLAIN_HTTP=1)
	@python3 packaging/push.py --registry '$(REGISTRY)' $(if $(ENGINE),--engine '$(ENGINE)') $(if $(filter-out 0,$(PLAIN_HTTP)),--plain-http)

sign: deps-package  ## Adds signatures and bills of materials to the results of `package` and `push` (KEY, PLAIN_HTTP=1); needs micromamba
	@python3 packaging/sign.py $(if $(KEY),--key '$(KEY)') $(if $(filter-out 0,$(PLAIN_HTTP)),--plain-http)

manifests: deps-e2e  ## Regenerates the derived files in dashboards/, charts/ and manifests/
	@dashboards/generate
	@PATH="$$(tests/e2e/kube/lab programs | tail -1):$$PATH" charts/generate

cli-reference: programs  ## Regenerates docs/reference/dohle.md from the help of the command-line tool
	@python3 -B packaging/help_text.py build/bin/dohle > docs/reference/dohle.md

docs: deps-docs  ## Builds the documentation site into build/site, and fails on broken links
	@PYTHONDONTWRITEBYTECODE=1 mkdocs build --strict

screenshots: deps-demo deps-pictures programs  ## Renders the dashboards and the page of `dohle ui` from the demo into docs/images (ARGS=--help)
	@dashboards/generate
	@dashboards/screenshots.py $(ARGS)
	@$(if $(ARGS),,cli/ui/screenshots.py)

clean:  ## Removes the build directories, but no data
	@rm -rf build build-*

## Testing (tests/run NAME runs single tests)
test: unit  ## Runs the unit tests, the simulations and the main scenarios with real brokers and clients
	@DOHLE_FIRST_SEED=$${DOHLE_FIRST_SEED:-1} tests/run --no-build -- -m quick -n $(SCENARIO_JOBS) -q

# The scenarios mostly wait, so two suites run at a time, and the long ones start early. Linux shares the processor among
# sessions and control groups, of which each lab of e2e has a dozen, so any suite beside e2e would starve. The simulations
# do not depend on the time, and use the processor when it is idle. docs/testing.md has the duration of each suite.
SUITES ?= unit-once chaos-alone clients e2e chaos backup tiering robustness interop local cli-tests conformance containers object-stores sim-once
test-all:  ## Runs the SUITES that have not passed on this commit, and prints all results (ARGS=--help); needs root
	@tests/run_suites --build test-programs --alone 'unit-once chaos-alone clients' --lanes 2 --wide e2e --background sim-once --budget 120 $(ARGS) $(SUITES)

# Installs and builds everything that the SUITES need. They then run with PREBUILT=1, and build nothing themselves.
IF_SUITE = $(if $(filter $(1),$(SUITES)),$(2))
test-programs: deps-test-all $(call IF_SUITE,chaos%,deps-chaos) $(call IF_SUITE,containers,deps-image deps-podman) $(call IF_SUITE,e2e,deps-e2e) test-tools
	@cd tests/support && python3 -B -m harness.java
	@$(call IF_SUITE,e2e,$(MAKE) -s image PRESET=release)

test-tools: deps-test-all build
	@$(NINJA) -C build tools

# These suites are too long for test-all, or compile the tree again. .github/workflows/weekly.yml runs them in parallel.
RELEASE_SUITES ?= unit-all sim-all sim release-scenarios release-e2e shipped-tests oldest-kubernetes upgrade-tests install-tests arm64 self-contained sanitizers races fuzz
test-release:  ## Runs the RELEASE_SUITES, which have the many seeds, the long scenarios and the other builds; needs root
	@tests/run_suites $(ARGS) $(RELEASE_SUITES)

shipped-tests: deps-test $(if $(UNPACKED),,shipped-programs)  ## Runs the scenarios of `make test` on the programs of the packages and images (PRESET, or UNPACKED=directory of an archive)
	@bin=$(abspath $(or $(UNPACKED),$(call BUILD_DIR,$(NATIVE_ARCH))))/bin; \
	  DOHLE_BROKER=$$bin/dohle-broker DOHLE_OPERATOR=$$bin/dohle-operator DOHLE_TOOL=$$bin/dohle \
	  tests/run -- -m quick -n $(SCENARIO_JOBS) -q $(ARGS)

unit: build  ## Runs the unit tests and the simulations with a few fixed seeds
	@$(CTEST) --test-dir build --label-exclude long

# sim_rules_test searches many seeds for each rule, so it is left to sim-all.
unit-once: $(if $(PREBUILT),,test-tools)  ## Runs `make unit` and the tests with the label `long`, with a few fixed seeds
	@$(CTEST) --test-dir build --exclude-regex '^sim_rules_test$$'

# product_test takes longer than all other simulations together, so each core runs a part of it.
ON_EACH_CORE = seq 0 $$(($(JOBS) - 1)) | xargs -P $(JOBS) -I {} env GTEST_TOTAL_SHARDS=$(JOBS) GTEST_SHARD_INDEX={}
sim-once: $(if $(PREBUILT),,build)  ## Runs every scenario of the simulated product with one seed
	@$(ON_EACH_CORE) DOHLE_SEED=1 build/bin/product_test --gtest_filter='Product/ScenarioTest.*' --gtest_brief=1

FULL_SCALE = DOHLE_TEST_SCALE=full DOHLE_FIRST_SEED=$${DOHLE_FIRST_SEED:-$$(date +%s)}
unit-all: $(if $(PREBUILT),,test-tools)  ## Runs everything that ctest knows but the simulations, with many seeds and large inputs
	@$(FULL_SCALE) $(CTEST) --test-dir build --label-exclude '^sim$$'

sim-all: $(if $(PREBUILT),,build)  ## Runs the simulations with all their fixed seeds and scenarios
	@status=0; \
	  $(FULL_SCALE) $(CTEST) --test-dir build --label-regex '^sim$$' --exclude-regex '^product_test$$' || status=1; \
	  $(ON_EACH_CORE) $(FULL_SCALE) timeout 3h build/bin/product_test --gtest_brief=1 || status=1; \
	  exit $$status

conformance:  ## Compares the broker's responses with Apache Kafka's, and checks the dashboards' queries
	@$(SCENARIOS) conformance/wire conformance/dashboards -- --times -n $(JOBS) $(ARGS)

kafka-diff: deps-test  ## Lists what the release KAFKA_VERSION of Apache Kafka has and Dohle lacks (default: the pinned one)
	@tests/conformance/compare_release.py $(KAFKA_VERSION)

robustness:  ## Sends hostile requests, damages files and makes configuration mistakes
	@$(SCENARIOS) tests/robustness -- --times -m 'not alone and not release' -n $(SCENARIO_JOBS) $(ARGS)

local:  ## Runs the scenarios of the operator without Kubernetes
	@$(SCENARIOS) tests/local -- --times -m 'not release' -n $$((2 * $(SCENARIO_JOBS))) $(ARGS)

cli-tests:  ## Runs the commands of `dohle` against Dohle, and those of the guides
	@$(SCENARIOS) tests/cli tests/docs -- --times -m 'not release' -n $(JOBS) $(ARGS)

tiering:  ## Runs tiered topics on three brokers with real clients and object stores; needs root
	@$(SCENARIOS) tests/tiering -- --times -n $(SCENARIO_JOBS) $(ARGS)

backup:  ## Backs up and restores clusters and topics with real clients; needs micromamba
	@$(SCENARIOS) tests/backup -- --times -n $(SCENARIO_JOBS) $(ARGS)

object-stores:  ## Runs the client for object stores against MinIO, SeaweedFS and Azurite; needs micromamba
	@$(SCENARIOS) tests/object_stores -- --times $(ARGS)

interop:  ## Runs real clients, Apache Kafka's tools and mixed clusters
	@$(SCENARIOS) tests/interop -- --times -m 'not alone and not release' --kills 4 --rolling-restarts 2 -n $$(($(JOBS) + 1)) $(ARGS)

clients:  ## Runs twelve client libraries through each operation (ARGS='-s -k growth --libraries=sarama'); needs micromamba
	@$(SCENARIOS) tests/clients/test_operations.py -- --times $(ARGS)

clients-table:  ## Runs `make clients`, and updates docs/reference/clients.md even if it fails (ARGS=--broker=apache)
	@rm -rf build/clients
	@$(MAKE) -s clients; status=$$?; tests/clients/table.py && exit $$status

chaos:  ## Cuts networks, kills brokers, fills disks and moves clocks; needs root
	@$(SCENARIOS) tests/chaos -- --times -m 'not alone and not release' -n 2 $(ARGS)

chaos-alone:  ## Runs the chaos, interop and robustness tests that overload the machine or measure latency; needs root
	@$(SCENARIOS) tests/chaos tests/interop tests/robustness -- --times -m 'alone and not release' $(ARGS)

soak:  ## Checks that memory use and latency stay flat during an hour of faults and two hours of steady load (ARGS=--soak-seconds=600); needs root
	@tests/run tests/soak -- -s $(ARGS)

containers:  ## Runs the images with Podman, Docker Compose and Testcontainers; needs root
	@$(SCENARIOS) tests/containers -- --times $(ARGS)

LABS = $$(($(JOBS) < 4 ? $(JOBS) + 1 : 4))
e2e:  ## Starts a real Kubernetes and runs the chart and the operator on it; needs root
	@$(SCENARIOS) tests/e2e -- --times $(if $(ARGS),,-m 'not release') -n $(LABS) $(ARGS)

# `make interop` shortens the exactly-once tests, so they run here again with all their kills and restarts.
LONG_SCENARIOS = tests/chaos tests/cli tests/interop tests/local tests/robustness
release-scenarios:  ## Runs the scenarios with the marker `release` that need no Kubernetes; needs root
	@status=0; \
	  $(SCENARIOS) $(LONG_SCENARIOS) -- --times -m 'release and not alone' -n $$(($(JOBS) + 1)) $(ARGS) || status=1; \
	  $(SCENARIOS) $(LONG_SCENARIOS) -- --times -m 'release and alone' $(ARGS) || status=1; \
	  $(SCENARIOS) interop/test_exactly_once -- --times -m 'not release' $(ARGS) || status=1; \
	  exit $$status

release-e2e:  ## Runs the scenarios with the marker `release` on a real Kubernetes; needs root
	@status=0; \
	  $(SCENARIOS) tests/e2e -- --times -m 'release and not alone' -n $(LABS) $(ARGS) || status=1; \
	  $(SCENARIOS) tests/e2e -- --times -m 'release and alone' $(ARGS) || status=1; \
	  exit $$status

# The version matches kubeVersion in the charts.
oldest-kubernetes:  ## Plays the ordinary week of `make release-e2e` on the oldest supported Kubernetes; needs root
	@tests/run e2e/test_ordinary_week -- --times --lab-kubernetes 1.29.4 $(ARGS)

upgrade-tests:  ## Builds the first release, upgrades its Cluster on a real Kubernetes and rolls it back; needs root
	@tests/run tests/upgrade -- --times $(ARGS)

install-tests:  ## Tests the packages, the images and the README's commands in minimal Debian systems; needs root
	@tests/run tests/install -- --ignore=install/test_arm64.py $(ARGS)

arm64: deps-cross  ## Cross-compiles and packages the programs, and produces and consumes under qemu; needs root
	@tests/run install/test_arm64 -- $(ARGS)

# The sanitizers slow a test down about tenfold. These programs and the simulations would then need hours for all
# their seeds, which `make unit-all sim-all` runs.
MANY_SEEDS = '^broker_(storage|coordinator|share_delivery)_test$$'
sanitizers: deps-build deps-test deps-check  ## Runs the C++ tests under the address, undefined behaviour and thread sanitizers
	@cmake --preset sanitizers -Wno-dev --log-level=WARNING
	@$(NINJA) -C build-sanitizers
	@DOHLE_TEST_SCALE=full $(CTEST) --test-dir build-sanitizers --label-regex unit --exclude-regex $(MANY_SEEDS)
	@$(CTEST) --test-dir build-sanitizers --tests-regex $(MANY_SEEDS)
	@$(CTEST) --test-dir build-sanitizers --label-regex sim
	@tests/run --preset tsan lib/base lib/env/...

races: deps-build deps-test deps-check  ## Runs three brokers with the thread sanitizer under load, and fails on any report
	@cmake --preset tsan -Wno-dev --log-level=WARNING
	@$(NINJA) -C build-tsan dohle-broker
	@DOHLE_BROKER=$(CURDIR)/build-tsan/bin/dohle-broker DOHLE_PATIENCE=5 tests/run tiering/test_data_races -- $(ARGS)

fuzz: deps-build deps-test deps-check  ## Fuzzes every decoder for SECONDS_EACH seconds
	@tests/fuzz/run $(SECONDS_EACH)

# These tests ignore the new seeds, and `make sim-all` runs them.
FIXED_PROGRAMS = '^(sim_rules_test|operator_.*)$$'
FIXED_TESTS = Product/ScenarioTest.*:*.ASeedIsARun/*:RegressionSeedsTest.*:TieringTest.*:*/RaftRulesAreNeeded.*
sim: $(if $(PREBUILT),,build)  ## Runs the simulations with new seeds: the broker's for SIM_SECONDS, COMBINATIONS of damage, the others with SEEDS seeds
	@DOHLE_SIM_FIRST=$${DOHLE_SIM_FIRST:-$$(date +%s)} DOHLE_SIM_SECONDS=$(SIM_SECONDS) DOHLE_SIM_SEEDS=$(SEEDS) \
	  DOHLE_DAMAGE_COMBINATIONS=$(COMBINATIONS) DOHLE_TEST_SCALE=full GTEST_FILTER='-$(FIXED_TESTS)' \
	  $(CTEST) --test-dir build --label-regex '^sim$$' --exclude-regex $(FIXED_PROGRAMS)

search: deps-build deps-test  ## Optimises the simulated product, and runs SEEDS new random scenarios on all cores
	@cmake --preset search -Wno-dev --log-level=WARNING >/dev/null
	@$(NINJA) -C build-search product_test
	@first=$${DOHLE_SIM_FIRST:-$$(date +%s)}; echo "The failures and the current report are in build/seeds-$$first."; \
	  DOHLE_SIM_FIRST=$$first DOHLE_SIM_SEEDS=$(SEEDS) DOHLE_SIM_JOBS=$(JOBS) DOHLE_SIM_OUTPUT=build/seeds-$$first \
	  build-search/bin/product_test --gtest_filter='RandomScenarioTest.*'

bench: deps-test-all configure programs shipped-programs  ## Measures Dohle beside Apache Kafka and a bare loop, and updates docs/performance.md (PRESET, ARGS=--help)
	@$(NINJA) -C build dohle-load dohle-image-load dohle-balance-bench
	@bin=$(CURDIR)/$(call BUILD_DIR,$(NATIVE_ARCH))/bin; \
	  DOHLE_BROKER=$$bin/dohle-broker DOHLE_OPERATOR=$$bin/dohle-operator DOHLE_TOOL=$$bin/dohle tests/bench/run $(ARGS)

instructions: deps-check configure  ## Checks the instructions for each Produce and Fetch request against their budgets
	@$(NINJA) -C build dohle-broker dohle-load
	@tests/bench/instructions

profile: deps-test-all deps-check deps-dist configure  ## Trains an instrumented broker, and updates the profile that optimises releases
	@cmake --preset train -Wno-dev --log-level=WARNING
	@$(NINJA) -C build-train dohle-broker
	@$(NINJA) -C build dohle-load
	@DOHLE_BROKER=$(CURDIR)/build-train/bin/dohle-broker tests/bench/train

## Style
format: deps-check  ## Formats every C++ and Python file
	@$(SOURCES) | xargs -r clang-format-19 -i
	@tests/tidy/ruff check --quiet --fix-only
	@tests/tidy/ruff format --quiet

format-check: deps-check  ## Lists the files that are not formatted, and ruff's findings
	@$(SOURCES) | xargs -r -P $(JOBS) -n 100 clang-format-19 --dry-run -Werror
	@tests/tidy/ruff format --quiet --check
	@tests/tidy/ruff check --quiet

compile-commands: deps-build deps-test  ## Writes the compilation database for clangd and clang-tidy
	@cmake --preset separate -Wno-dev --log-level=WARNING >/dev/null
	@$(NINJA) -C build-separate kafka_protocol

self-contained: compile-commands  ## Checks that every source compiles without batches and precompiled headers
	@tests/tidy/clang_tidy --parse-all

tidy: compile-commands deps-check  ## Checks the layers and the style, and runs clang-tidy on FILES (default: the changed lines)
	@tests/tidy/run
	@tests/tidy/clang_tidy $(FILES)

help:
	@sed -nE 's/^## (.*)/\n\1/p; s/^([a-z0-9-]+):.*## /  \1\t/p' $(MAKEFILE_LIST) | expand -t 17

deps-%:
	@cmake/install_dependencies.sh $*
