# The pages have several megabytes, so the parser is optimised for speed, unlike the rest of the operator.
set(DOHLE_PROFILE common)

# Parses the metrics pages of brokers.
dohle_library(reconcile_scraping SRCS metrics_parser.cc DEPS base)

dohle_test(reconcile_scraping_test SRCS metrics_parser_test.cc DEPS reconcile_scraping)
