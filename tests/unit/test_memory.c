// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tests what counts as a limit and as a wait for memory, with the files of a cgroup v2 in a scratch
 * directory. tests/cluster/size has a real kernel.
 */
#define proc_awaits_disk  is_blocked
#define proc_major_faults count_faults
#define clock_ms          fake_clock_ms
#include "lib/process/memory.c"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka.h requires the headers above.
#include <cmocka.h>

#include "scratch.h"

static struct memory_hierarchy hierarchy;
static struct memory_group group = {.hierarchy = &hierarchy};
static struct memory_sample sample;
static int64_t now_ms, faults;
static bool is_in_kernel;

bool is_blocked(const struct proc_id *id)
{
    return is_in_kernel;
}

int64_t count_faults(const struct proc_id *id)
{
    return faults;
}

int64_t fake_clock_ms(void)
{
    return now_ms;
}

static void put(const char *name, const char *text)
{
    cleanup_free char *path = scratch_path(name);

    assert_int_equal(file_write_unsynced(path, text, 0600), 0);
}

/* Returns the verdict after 100 ms with so many major faults. */
static bool is_awaited_after(int64_t new_faults)
{
    now_ms += 100;
    faults += new_faults;
    return memory_is_awaited(&(struct proc_id){}, &group, &sample);
}

static int setup(void **state)
{
    hierarchy = hierarchies[1];
    hierarchy.root = scratch_dir;
    snprintf(group.directory, sizeof(group.directory), "%s/service", scratch_dir);
    sample = (struct memory_sample){};
    is_in_kernel = false;
    return scratch_empty(state) || mkdir(group.directory, 0700);
}

static void the_lowest_limit_of_either_kind_counts(void **state)
{
    put("service/memory.max", "max\n");
    put("service/memory.high", "3000000\n");
    assert_int_equal(memory_group_limit(&group), 3000000);
    put("service/memory.max", "2000000\n");
    assert_int_equal(memory_group_limit(&group), 2000000);
    put("memory.high", "1000000\n");
    assert_int_equal(memory_group_limit(&group), 1000000);
}

static void a_throttled_process_waits_for_memory(void **state)
{
    put("memory.high", "1000000\n");
    put("memory.stat", "anon 1100000\n");
    assert_false(is_awaited_after(0));
    is_in_kernel = true;
    assert_true(is_awaited_after(0));
    put("memory.stat", "anon 900000\n");
    assert_false(is_awaited_after(0));
}

static void a_stalled_disk_is_not_taken_for_memory(void **state)
{
    is_in_kernel = true;
    put("service/memory.high", "1000000\n");
    put("service/memory.current", "1100000\n");
    put("service/memory.stat", "anon 400000\nfile 700000\nfile_dirty 700000\n");
    put("service/memory.pressure", "some avg10=99.00 avg60=99.00 avg300=99.00 total=0\n");
    assert_false(is_awaited_after(0));
    put("service/memory.pressure", "some avg10=99.00 avg60=99.00 avg300=99.00 total=100000\n");
    assert_false(is_awaited_after(0));
}

static void only_repeated_major_faults_count(void **state)
{
    assert_false(is_awaited_after(1000)); /* The first total says nothing about the present. */
    assert_false(is_awaited_after(1));
    assert_true(is_awaited_after(8));
    is_in_kernel = true;
    assert_false(is_awaited_after(0)); /* The disk has stalled. */
}

static void the_kernel_reports_swap(void **state)
{
    assert_true(memory_swapped(getpid()) >= 0);
    assert_int_equal(memory_swapped(0), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_lowest_limit_of_either_kind_counts, setup),
        cmocka_unit_test_setup(a_throttled_process_waits_for_memory, setup),
        cmocka_unit_test_setup(a_stalled_disk_is_not_taken_for_memory, setup),
        cmocka_unit_test_setup(only_repeated_major_faults_count, setup),
        cmocka_unit_test(the_kernel_reports_swap),
    };

    return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
