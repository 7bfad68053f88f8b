# The parts of a quorum recovery that the broker and the operator share.
dohle_library(recovery PROFILE compact SRCS messages.cc proposal.cc report_client.cc DEPS base http)

dohle_test(recovery_test SRCS proposal_test.cc DEPS recovery)
